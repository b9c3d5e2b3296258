/// In Redpanda's interface the module has the main loop: `_start` never returns, and calls the host
/// for input. So requests are served from inside that call.
///
/// 1. The module calls `read_batch_header`. That completes its previous record, or its start-up.
/// 2. If the request has no more records, or the response is large or has cost much fuel, the host
///    sends the response and blocks until the next request.
/// 3. The host presents the next record as a batch of its own, with full fuel. That is why step 2
///    can end a response after any record.
/// 4. The module calls `read_next_record`, and `write_record` any number of times.
/// 5. If `_start` traps or returns instead of reaching step 1, the host removes the output of the
///    current record, responds with the failure, and starts a new instance.
#include "wasm/transform/host.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/split.h"
#include "base/text.h"
#include "wasm/instance.h"
#include "wasm/scalar.h"
#include "wasm/transform/messages.h"

namespace dlog::transform {

namespace {

using wasm::Instance;
using wasm::Result;
using wasm::Value;

constexpr std::string_view kAbi = "redpanda_transform";
constexpr char kTopicOption = 1;
constexpr std::size_t kStartErrorBytesMax = 300;

wasm::System system_for(const Definition& definition) {
    wasm::System system{.arguments = {definition.name}, .environment = definition.environment};
    if (!definition.signature.empty()) return system;
    system.environment.push_back("REDPANDA_INPUT_TOPIC=" + definition.input);
    for (std::size_t i = 0; i < definition.outputs.size(); ++i) {
        system.environment.push_back("REDPANDA_OUTPUT_TOPIC_" + std::to_string(i) + '=' +
                                     definition.outputs[i]);
    }
    return system;
}

/// One instance of a transform, from its start to its failure.
class Run {
  public:
    Run(const Channel& channel, const Definition& definition, bool is_requested)
        : channel_(channel), definition_(definition), owes_loaded_(is_requested) {}

    /// Fails if the module does not start. Otherwise returns whether the channel is still open.
    Result<bool> run(const wasm::Module& module) {
        DLOG_TRY_ASSIGN(instance_, Instance::create(module, definition_.limits,
                                                    system_for(definition_), functions()));
        DLOG_TRY_ASSIGN(const wasm::Export start, instance_->find("_start", "() -> ()"));
        Value unused{};
        const Result<void> ended = instance_->call(start, {&unused, 1});
        if (is_closed_) return false;
        const std::string failure = ended ? "the module's main function returned" : ended.error();
        if (!current_) return std::unexpected(start_error(failure));
        response_.resize(completed_bytes_);
        collect_logs();
        response_ += kFailure;
        put_bytes(response_, as_bytes(failure));
        respond();
        return true;
    }

  private:
    struct Current {
        std::int64_t offset = 0;
        std::int64_t timestamp = 0;
        ByteView payload;
        bool is_read = false;
        std::size_t written_count = 0;
    };

    std::vector<wasm::HostFunction> functions() {
        const auto method = [this](Result<void> (Run::*function)(Value*)) {
            return [this, function](Instance&, Value* values) -> Result<void> {
                if (!instance_) return std::unexpected("the module reads records before _start");
                return (this->*function)(values);
            };
        };
        const auto accept = [](Instance&, Value*) { return Result<void>(); };
        return {
            {kAbi, "check_abi_version_1", "() -> ()", accept},
            {kAbi, "check_abi_version_2", "() -> ()", accept},
            {kAbi, "read_batch_header",
             "(i32, i32, i32, i32, i32, i32, i32, i32, i32, i32) -> (i32)",
             method(&Run::read_batch_header)},
            {kAbi, "read_next_record", "(i32, i32, i32, i32, i32) -> (i32)",
             method(&Run::read_next_record)},
            {kAbi, "write_record", "(i32, i32) -> (i32)", method(&Run::write_record)},
            {kAbi, "write_record_with_options", "(i32, i32, i32, i32) -> (i32)",
             method(&Run::write_record_with_options)},
        };
    }

    /// There is no log yet, so the message includes what the module has printed.
    std::string start_error(const std::string& failure) const {
        const std::string_view printed = instance_->system().error;
        return failure + ", before it read a record" +
               (printed.empty() ? "" : ": " + printable(printed.substr(0, kStartErrorBytesMax)));
    }

    /// Returns the size of the largest payload in the batch.
    Result<void> read_batch_header(Value* values) {
        if (current_) DLOG_TRY(complete_record());
        if (std::exchange(owes_loaded_, false)) channel_.write(std::string(1, kLoaded));
        if (!input_.has_more()) DLOG_TRY(await_input());
        Current& record = current_.emplace(Current{});
        record.offset = input_.number();
        record.timestamp = input_.number();
        record.payload = input_.bytes();
        DLOG_ASSERT(input_.is_valid());
        completed_bytes_ = response_.size();
        instance_->refuel();
        instance_->system().wall_ns =
            static_cast<std::uint64_t>(std::max<std::int64_t>(record.timestamp, 0)) * 1'000'000;
        const auto put = [&](int index, auto number) {
            return instance_->store(values[index].i32, number);
        };
        DLOG_TRY(put(0, record.offset));
        DLOG_TRY(put(1, std::int32_t{1}));   // record count
        DLOG_TRY(put(2, std::int32_t{-1}));  // leader epoch
        DLOG_TRY(put(3, std::int16_t{0}));   // attributes
        DLOG_TRY(put(4, std::int32_t{0}));   // last offset delta
        DLOG_TRY(put(5, record.timestamp));  // base timestamp
        DLOG_TRY(put(6, record.timestamp));  // max timestamp
        DLOG_TRY(put(7, std::int64_t{-1}));  // producer id
        DLOG_TRY(put(8, std::int16_t{-1}));  // producer epoch
        DLOG_TRY(put(9, std::int32_t{-1}));  // base sequence
        values[0].i32 = static_cast<std::uint32_t>(record.payload.size());
        return {};
    }

    Result<void> complete_record() {
        if (!current_->is_read) return std::unexpected("the module skipped a record");
        item_count_ += current_->written_count;
        current_.reset();
        ++consumed_;
        fuel_ += instance_->refuel();
        collect_logs();
        if (!input_.has_more() || response_.size() >= kOutputBytesMax / 4 ||
            item_count_ >= kOutputRecordsMax / 4 || fuel_ >= definition_.limits.fuel) {
            respond();
        }
        return {};
    }

    Result<void> await_input() {
        while (std::optional<std::string> request = channel_.read()) {
            request_ = *std::move(request);
            input_ = Reader(as_bytes(request_));
            if (input_.kind() == kTransform) return {};
            channel_.write(std::string(1, kLoaded));
        }
        is_closed_ = true;
        return std::unexpected("the node has closed the connection");
    }

    void respond() {
        response_ += kEnd;
        put_number(response_, std::exchange(consumed_, 0));
        put_number(response_, static_cast<std::int64_t>(std::exchange(fuel_, 0)));
        channel_.write(response_);
        response_.resize(1);
        item_count_ = 0;
        input_ = Reader(ByteView());
    }

    void collect_logs() {
        wasm::System& system = instance_->system();
        if (!system.out.empty()) add_lines(kOutLine, std::exchange(system.out, {}));
        if (!system.error.empty()) add_lines(kErrorLine, std::exchange(system.error, {}));
        if (const std::size_t dropped = std::exchange(system.dropped_bytes, 0); dropped > 0) {
            add_lines(kErrorLine, "(" + plural(dropped, "byte") + " of log output dropped)");
        }
    }

    void add_lines(Kind kind, const std::string& text) {
        for (const std::string_view line : split_at(text, '\n')) {
            if (line.empty()) continue;
            response_ += kind;
            put_bytes(response_, as_bytes(line));
            ++item_count_;
        }
    }

    /// (attributes*, timestamp*, offset*, buffer*, size). Returns the payload's size.
    Result<void> read_next_record(Value* values) {
        if (!current_ || std::exchange(current_->is_read, true)) {
            return std::unexpected("the module read past the end of its batch");
        }
        const ByteView payload = current_->payload;
        if (values[4].i32 < payload.size()) {
            return std::unexpected("the module's buffer is too small for the record");
        }
        DLOG_TRY(instance_->store(values[0].i32, std::uint8_t{0}));
        DLOG_TRY(instance_->store(values[1].i32, current_->timestamp));
        DLOG_TRY(instance_->store(values[2].i32, current_->offset));
        DLOG_TRY_ASSIGN(const MutableBytes to, instance_->memory(values[3].i32, payload.size()));
        std::ranges::copy(payload, to.begin());
        values[0].i32 = static_cast<std::uint32_t>(payload.size());
        return {};
    }

    Result<void> write_record(Value* values) { return write(values, 0); }

    /// (payload*, size, options*, size). The only option is the topic.
    Result<void> write_record_with_options(Value* values) {
        DLOG_TRY_ASSIGN(const ByteView options, instance_->memory(values[2].i32, values[3].i32));
        if (options.empty()) return write(values, 0);
        Reader reader(options);
        const bool is_topic = reader.kind() == kTopicOption;
        const std::string_view topic = as_text(reader.bytes());
        if (!is_topic || !reader.is_valid() || reader.has_more()) {
            return std::unexpected("the module passed unknown options with a record");
        }
        const auto found = std::ranges::find(definition_.outputs, topic);
        if (found != definition_.outputs.end()) {
            return write(values, found - definition_.outputs.begin());
        }
        return std::unexpected("the module wrote to the topic " +
                               printable(topic.substr(0, kStartErrorBytesMax)) +
                               ", which is not among the function's outputs");
    }

    /// (payload*, size). Returns the size. Redpanda returns an error code where this traps, but a
    /// module that ignored it would lose the record.
    Result<void> write(Value* values, std::int64_t output) {
        if (!current_) return std::unexpected("the module wrote a record");
        if (definition_.outputs.empty()) {
            return std::unexpected("the module wrote a record, but the function has no output");
        }
        DLOG_TRY_ASSIGN(const ByteView payload, instance_->memory(values[0].i32, values[1].i32));
        record::Record record;
        if (!decode_payload(payload, record)) {
            return std::unexpected("the module wrote a malformed record");
        }
        current_->written_count += 1 + record.headers.count();
        if (current_->written_count > kOutputRecordsMax ||
            response_.size() - completed_bytes_ + payload.size() > kOutputBytesMax) {
            return std::unexpected("the module wrote more than " +
                                   std::to_string(kOutputRecordsMax) + " records and headers, or " +
                                   std::to_string(kOutputBytesMax >> 20) +
                                   " MiB, for one input record");
        }
        response_ += kRecord;
        put_number(response_, output);
        put_number(response_, current_->offset);
        put_number(response_, current_->timestamp);
        put_bytes(response_, payload);
        values[0].i32 = values[1].i32;
        return {};
    }

    const Channel& channel_;
    const Definition& definition_;
    std::unique_ptr<Instance> instance_;
    bool owes_loaded_;
    bool is_closed_ = false;

    std::string request_;
    Reader input_{ByteView()};
    /// Unset only during start-up, and while `read_batch_header` runs.
    std::optional<Current> current_;

    std::string response_{kOutput};
    /// The size of `response_` before the current record.
    std::size_t completed_bytes_ = 0;
    std::size_t item_count_ = 0;
    std::int64_t consumed_ = 0;
    std::uint64_t fuel_ = 0;
};

Result<void> check_scalar(const Definition& definition) {
    DLOG_TRY_ASSIGN(wasm::Signature signature, wasm::parse_signature(definition.signature));
    DLOG_TRY(wasm::check_scalar_size(definition.module.size()));
    DLOG_TRY_ASSIGN(const wasm::Module module, wasm::Module::compile(definition.module.view()));
    if (definition.is_trial()) return {};
    DLOG_TRY(wasm::Scalar::create(module, definition.name, std::move(signature),
                                  system_for(definition), definition.limits));
    return {};
}

/// Serves a `kLoad` request, and then the transform's requests. It sends no response if it fails.
Result<void> load_and_run(const Channel& channel, const Definition& definition) {
    if (!definition.signature.empty()) {
        DLOG_TRY(check_scalar(definition));
        channel.write(std::string(1, kLoaded));
        return {};
    }
    DLOG_TRY_ASSIGN(const wasm::Module module, wasm::Module::compile(definition.module.view()));
    DLOG_TRY_ASSIGN(bool is_open, Run(channel, definition, true).run(module));
    // If a later instance does not start, the node's next `kLoad` reports why.
    while (is_open) is_open = Run(channel, definition, false).run(module).value_or(false);
    return {};
}

}  // namespace

void serve(const Channel& channel) {
    while (std::optional<std::string> request = channel.read()) {
        Reader reader(as_bytes(*request));
        if (reader.kind() != kLoad) {
            channel.write(std::string(1, kNotLoaded));
            continue;
        }
        const std::optional<Definition> definition = decode_load(reader.rest());
        DLOG_ASSERT(definition.has_value());
        request.reset();
        if (const Result<void> loaded = load_and_run(channel, *definition); !loaded) {
            channel.write(static_cast<char>(kCannotLoad) + loaded.error());
        }
    }
}

}  // namespace dlog::transform
