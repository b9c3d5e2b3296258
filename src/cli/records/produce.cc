#include <unistd.h>

#include <optional>
#include <string>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/text.h"
#include "cli/acks.h"
#include "cli/deliveries.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/progress.h"
#include "cli/records/handlers.h"
#include "cli/records/line_source.h"
#include "cli/session.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "codec/compression.h"
#include "port/clock.h"
#include "primitives/vlsn.h"

namespace dlog::cli {

namespace {

struct ProducePlan {
    std::string topic;
    std::vector<std::string> files;
    std::string key_separator;
    std::optional<std::string> null_marker;
    std::int32_t partition = -1;
    std::string vlsn_writer;
    std::vector<std::pair<std::string, std::string>> headers;
    client::ProducerConfig producer;
    std::int64_t transaction_records = 0;  ///< 0 means a single transaction for all records
    bool shows_progress = false;
    bool is_json = false;

    [[nodiscard]] bool is_transactional() const { return !producer.transactional_id.empty(); }

    /// Returns nothing if the text is the marker for null.
    [[nodiscard]] std::optional<ByteView> bytes_of(std::string_view text) const {
        return text == null_marker ? std::nullopt : std::optional<ByteView>(as_bytes(text));
    }
};

std::expected<void, std::string> plan_transactions(const Invocation& invocation,
                                                   ProducePlan& plan) {
    plan.producer.transactional_id = invocation.option("transactional-id");
    if (invocation.is_given("transaction-records")) {
        DLOG_TRY_ASSIGN(plan.transaction_records,
                        whole_number("transaction-records",
                                     invocation.option("transaction-records"), 1, INT64_MAX));
    }
    DLOG_TRY_ASSIGN(const std::int64_t timeout_ms,
                    whole_number("transaction-timeout-ms",
                                 invocation.option("transaction-timeout-ms"), 1, INT32_MAX));
    plan.producer.transaction_timeout = milliseconds(timeout_ms);
    if (!plan.is_transactional()) {
        if (plan.transaction_records == 0 && !invocation.is_given("transaction-timeout-ms")) {
            return {};
        }
        return unexpected<std::string>("transaction options require --transactional-id ID");
    }
    if (plan.producer.is_idempotent) return {};
    return unexpected<std::string>("--transactional-id requires --acks all and --idempotent");
}

std::expected<ProducePlan, std::string> plan_produce(const Invocation& invocation) {
    ProducePlan plan{.topic = invocation.arguments.front()};
    plan.files.assign(invocation.arguments.begin() + 1, invocation.arguments.end());
    plan.key_separator = invocation.option("key-separator");
    if (invocation.is_given("null-marker")) plan.null_marker = invocation.option("null-marker");
    if (invocation.is_given("partition")) {
        DLOG_TRY_ASSIGN(const std::int64_t partition,
                        whole_number("partition", invocation.option("partition"), 0, INT32_MAX));
        plan.partition = static_cast<std::int32_t>(partition);
    }
    plan.vlsn_writer = invocation.option("vlsn");
    if (!plan.vlsn_writer.empty() && plan.partition >= 0)
        return unexpected<std::string>("--vlsn and --partition are mutually exclusive");
    for (const std::string& header : invocation.all("header")) {
        const std::size_t equals = header.find('=');
        if (equals == std::string::npos) {
            return unexpected("--header \"" + header + "\" is not NAME=VALUE");
        }
        plan.headers.emplace_back(header.substr(0, equals), header.substr(equals + 1));
    }
    plan.producer.acks = acks_of(invocation.option("acks"));
    plan.producer.is_idempotent =
        invocation.is_on("idempotent") && plan.producer.acks == client::Acks::kAll;
    if (invocation.is_given("idempotent") && invocation.is_on("idempotent") &&
        !plan.producer.is_idempotent) {
        return unexpected<std::string>("--idempotent requires --acks all");
    }
    const auto codec = codec::compression_named(invocation.option("compression"));
    if (!codec) return unexpected<std::string>("unknown --compression codec");
    plan.producer.compression = *codec;
    DLOG_TRY(plan_transactions(invocation, plan));
    plan.is_json = invocation.is_on("json");
    // A progress line would overwrite records that the user is typing.
    const bool is_typed = plan.files.empty() && ::isatty(STDIN_FILENO) != 0;
    const bool is_seen = ::isatty(STDERR_FILENO) != 0 && !is_typed;
    plan.shows_progress = !invocation.is_on("quiet") && (invocation.is_on("progress") || is_seen);
    return plan;
}

struct KeyAndValue {
    std::optional<ByteView> key;
    std::optional<ByteView> value;
};

/// Splits "key:value" at the key separator. A line without the separator has a null key.
KeyAndValue split(const ProducePlan& plan, std::string_view line) {
    const std::string_view separator = plan.key_separator;
    const std::size_t at = separator.empty() ? std::string_view::npos : line.find(separator);
    if (at == std::string_view::npos) return {{}, plan.bytes_of(line)};
    return {plan.bytes_of(line.substr(0, at)), plan.bytes_of(line.substr(at + separator.size()))};
}

/// The objects that one run of the command uses.
struct Production {
    Session& session;
    const ProducePlan& plan;
    LineSource& source;
    client::Producer& producer;
    const Deliveries& deliveries;
    Progress& progress;
    std::string read_error = {};
    std::int64_t uncommitted_records = 0;

    [[nodiscard]] client::Transactions& transactions() const { return producer.transactions(); }
    [[nodiscard]] bool is_going_well() const {
        return read_error.empty() && !deliveries.first_error;
    }
};

port::Task<client::Result<void>> begin(Production* production) {
    if (!production->plan.is_transactional()) co_return client::Result<void>();
    DLOG_CO_TRY(co_await production->transactions().initialize(production->session.deadline()));
    co_return production->transactions().begin();
}

/// Counts a sent record, and commits the transaction after --transaction-records records.
port::Task<client::Result<void>> count_record(Production* production) {
    const std::int64_t enough = production->plan.transaction_records;
    if (enough == 0 || ++production->uncommitted_records < enough) co_return client::Result<void>();
    production->uncommitted_records = 0;
    DLOG_CO_TRY(co_await production->transactions().commit(production->session.deadline()));
    co_return production->transactions().begin();
}

/// Commits the transaction on success, and aborts it otherwise.
port::Task<client::Result<void>> end(Production* production, client::Result<void> sent) {
    if (!production->plan.is_transactional()) co_return sent;
    client::Transactions& transactions = production->transactions();
    const Instant deadline = production->session.deadline();
    if (sent && production->is_going_well()) sent = co_await transactions.commit(deadline);
    if (sent && production->is_going_well()) co_return sent;
    // Ignore an abort failure: it would mask the original error, and the broker aborts the
    // transaction on timeout.
    const auto aborted = co_await transactions.abort(deadline);
    if (aborted) {
        static_cast<void>(
            tell(kFailed,
                 "the transaction was aborted: read_committed consumers see none of its records"));
    }
    co_return sent;
}

/// Sends every line, stopping early on a read or delivery failure. Returns an error if the producer
/// rejects a record.
port::Task<client::Result<void>> send_lines(Session& session, Production& production) {
    std::vector<record::RecordHeader> headers;
    for (const auto& [name, value] : production.plan.headers) {
        headers.push_back({as_bytes(name), production.plan.bytes_of(value)});
    }
    const ProducePlan& plan = production.plan;
    std::int32_t vlsn_partitions = 0;
    if (!plan.vlsn_writer.empty()) {
        DLOG_CO_TRY_ASSIGN(const auto info,
                           co_await session.cluster.topic(plan.topic, true, session.deadline()));
        // With partitioning=range, the producer chooses, so that records follow a split.
        if (!info->ranges) vlsn_partitions = static_cast<std::int32_t>(info->partitions.size());
        headers.push_back({as_bytes(primitives::kVlsnHeader), {}});
    }
    for (std::int64_t number = 0;;) {
        const auto is_more = co_await production.source.read_more();
        if (!is_more) {
            production.read_error = is_more.error();
            co_return client::Result<void>();
        }
        while (const auto line = production.source.next_line()) {
            const KeyAndValue record = split(plan, *line);
            std::int32_t partition = plan.partition;
            std::string vlsn;
            if (vlsn_partitions > 0)
                partition = primitives::vlsn_partition(number, record.key, vlsn_partitions);
            if (!plan.vlsn_writer.empty()) {
                vlsn = primitives::vlsn_text(number++, plan.vlsn_writer);
                headers.back().value = as_bytes(vlsn);
            }
            DLOG_CO_TRY(co_await production.producer.send({.topic = production.plan.topic,
                                                           .partition = partition,
                                                           .key = record.key,
                                                           .value = record.value,
                                                           .headers = headers}));
            DLOG_CO_TRY(co_await count_record(&production));
            if (production.deliveries.first_error) co_return client::Result<void>();
        }
        production.progress.update(session.ports.clock.now(), production.deliveries.written,
                                   production.source.bytes_read());
        if (!*is_more) co_return client::Result<void>();
    }
}

port::Task<int> run_produce(Session& session, ProducePlan plan) {
    LineSource source(session.ports.spawn, plan.files);
    if (const auto measured = source.measure(); !measured) {
        co_return tell(kFailed, printable(measured.error()));
    }
    Deliveries deliveries;
    plan.producer.delivery_timeout = session.timeout;
    client::Producer producer(session.cluster, plan.producer, deliveries);
    producer.start();
    Progress progress(plan.shows_progress, session.ports.clock.now(), source.total_bytes());
    Production production{session, plan, source, producer, deliveries, progress};
    client::Result<void> sent = co_await begin(&production);
    if (sent) sent = co_await send_lines(session, production);
    sent = co_await end(&production, std::move(sent));
    co_await producer.flush();
    co_await producer.close();
    progress.finish(session.ports.clock.now(), deliveries.written, source.bytes_read());
    if (plan.is_json) {
        const std::string sum = json_object({{"records", std::to_string(deliveries.written)},
                                             {"failed", std::to_string(deliveries.failed)},
                                             {"unknown", std::to_string(deliveries.unknown)},
                                             {"bytes_read", std::to_string(source.bytes_read())}});
        static_cast<void>(write_out(sum + '\n'));
    }
    if (deliveries.failed > 0) {
        std::string text = std::to_string(deliveries.failed) + " records were not delivered";
        if (deliveries.unknown > 0) {
            text += " (" + std::to_string(deliveries.unknown) + " of them may have been written)";
        }
        text += ", " + std::to_string(deliveries.written) + " were";
        static_cast<void>(tell(kFailed, text));
    }
    if (!production.read_error.empty()) co_return tell(kFailed, printable(production.read_error));
    if (!sent) co_return tell(sent.error());
    if (deliveries.first_error) co_return tell(*deliveries.first_error);
    co_return kOk;
}

}  // namespace

int produce(const Invocation& invocation) {
    auto plan = plan_produce(invocation);
    if (!plan) return tell(kUsage, plan.error());
    return run_session(invocation,
                       [&](Session& session) { return run_produce(session, *std::move(plan)); });
}

}  // namespace dlog::cli
