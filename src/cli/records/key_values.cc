#include "cli/records/key_values.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/json.h"
#include "base/result.h"
#include "base/sorted.h"
#include "base/text.h"
#include "base/time_text.h"
#include "cli/exit_code.h"
#include "cli/parse.h"
#include "cli/session.h"
#include "client/admin/admin.h"
#include "client/compaction_strategy.h"
#include "client/consumer/fetcher.h"
#include "client/key_encoder.h"
#include "client/key_reader.h"
#include "client/object_values.h"
#include "client/producer/single_record.h"
#include "client/record_time.h"
#include "client/sql_session.h"
#include "client/start_point.h"
#include "port/clock.h"
#include "record/expectation.h"
#include "record/reader.h"

namespace dlog::cli {

namespace {

struct KeyPlan {
    std::string topic;
    std::vector<std::string> keys;
    std::optional<Timestamp> as_of;
    bool uses_record_time = false;
    bool is_json = false;
};

/// Parses `--at`, which has the same time syntax as `dlog consume --from`.
std::expected<void, std::string> read_time(const Session& session, const Invocation& invocation,
                                           KeyPlan& plan) {
    const std::string text = invocation.option("at");
    plan.uses_record_time = invocation.is_on("record-time");
    if (text.empty() && plan.uses_record_time) return unexpected("--record-time needs --at");
    if (text.empty()) return {};
    const auto point = client::parse_start_point(text, session.ports.clock.wall_now());
    if (!point || point->kind != client::StartPoint::Kind::kTime) {
        return unexpected("--at takes a timestamp (2026-11-22T20:00:00Z) or a relative time (-1h)");
    }
    plan.as_of = Timestamp{point->number};
    return {};
}

/// After a broker error, the encoder changes no key: the command then fails with the same error and
/// a better message.
port::Task<client::Result<client::KeyEncoder>> describe_keys(Session* session, std::string topic) {
    auto encoder =
        co_await client::describe_keys(session->cluster, std::move(topic), session->deadline());
    if (!encoder && encoder.error().kind == client::ErrorKind::kBroker)
        co_return client::KeyEncoder();
    co_return encoder;
}

/// Gives each key of a table its canonical spelling.
port::Task<client::Result<void>> encode_keys(Session* session, KeyPlan* plan) {
    DLOG_CO_TRY_ASSIGN(const auto encoder, co_await describe_keys(session, plan->topic));
    for (std::string& key : plan->keys) key = encoder.canonical(key);
    co_return {};
}

/// Formats an entry. `has_key` adds the key to text output, for results with multiple keys.
std::string line_of(const client::KeyEntry& entry, bool is_json, bool has_key) {
    if (!is_json) return (has_key ? entry.key + '\t' : "") + entry.value + '\n';
    return json_object({{"key", json_string(entry.key)},
                        {"value", json_string(entry.value)},
                        {"version", std::to_string(entry.version.value)},
                        {"time", json_string(utc_text(entry.timestamp))}}) +
           '\n';
}

port::Task<int> get_values(Session& session, KeyPlan plan) {
    const bool has_keys = plan.keys.size() > 1;
    if (const auto encoded = co_await encode_keys(&session, &plan); !encoded)
        co_return tell(encoded.error());
    sort_unique(plan.keys);
    client::KeyReader reader(session.cluster, plan.topic, plan.uses_record_time);
    const auto entries = co_await reader.get(plan.keys, plan.as_of, session.deadline());
    if (!entries) co_return tell(entries.error());
    for (const std::string& warning : reader.warnings()) tell(kOk, warning);
    std::string text;
    for (const client::KeyEntry& entry : *entries) {
        text += line_of(entry, plan.is_json, has_keys);
    }
    static_cast<void>(write_out(text));
    if (entries->size() >= plan.keys.size()) co_return kOk;
    co_return tell(kFailed, plan.keys.size() == 1
                                ? "there is no key \"" + printable(plan.keys.front()) + "\""
                                : "some of the keys were not found");
}

port::Task<int> scan(Session& session, KeyPlan plan) {
    client::KeyReader reader(session.cluster, plan.topic);
    const auto text = co_await reader.scan_text(plan.as_of, session.deadline());
    if (!text) co_return tell(text.error());
    const auto sql = co_await client::open_sql_session(
        &session.cluster, plan.uses_record_time, session.deadline(), session.statement_timeout);
    if (!sql) co_return tell(sql.error());
    if (const auto asked = co_await (*sql)->ask(*text, {plan.keys.front()}); !asked) {
        co_return tell(asked.error());
    }
    int exit_code = kOk;
    for (;;) {
        const auto message = co_await (*sql)->next();
        if (!message) co_return tell(message.error());
        if (std::holds_alternative<client::SqlReady>(*message)) co_return exit_code;
        if (const auto* const failure = std::get_if<client::SqlFailure>(&*message)) {
            exit_code = tell(client::error_of(*failure));
        } else if (const auto* const notice = std::get_if<client::SqlNotice>(&*message)) {
            tell(kOk, notice->message);
        } else if (const auto* const row = std::get_if<client::SqlRow>(&*message)) {
            const auto entry = client::entry_of(*row);
            if (entry && !write_out(line_of(*entry, plan.is_json, true))) co_return kFailed;
        }
    }
}

/// A record that replaces or erases a key.
struct KeyWrite {
    std::string topic;
    std::string key;
    std::optional<std::string> value;
    std::optional<std::string> expected;  ///< the expected version
    bool is_json = false;
};

/// Rejects a write that is invalid for the topic, and warns if retention may delete the value.
port::Task<client::Result<void>> check_value(Session* session, const KeyWrite* change) {
    const auto values =
        co_await client::describe_for_write(session->cluster, change->topic, session->deadline());
    // Ignore a broker error here: the write fails with the same error and a better message.
    if (!values && values.error().kind == client::ErrorKind::kBroker) co_return {};
    if (!values) co_return unexpected(values.error());
    DLOG_CO_TRY(client::check_key_write(change->topic, *values, change->value,
                                        change->expected == std::to_string(kNoOffset.value)));
    if (change->value && values->may_expire) {
        static_cast<void>(
            tell(kOk, change->topic +
                          " is not compacted: its retention deletes the newest values too\n  `dlog "
                          "topic alter " +
                          change->topic + " --config cleanup.policy=compact` keeps them"));
    }
    co_return {};
}

port::Task<int> write_key(Session& session, KeyWrite change) {
    const auto checked = co_await check_value(&session, &change);
    if (!checked) co_return tell(checked.error());
    const auto encoder = co_await describe_keys(&session, change.topic);
    if (!encoder) co_return tell(encoder.error());
    const auto key = encoder->stored(change.key, change.value.has_value());
    if (!key) co_return tell(kFailed, key.error().detail);
    change.key = *key;
    client::ProducerConfig config{.delivery_timeout = session.timeout};
    config.may_create_topics = false;
    std::vector<record::RecordHeader> headers;
    if (change.expected) {
        headers.push_back({as_bytes(record::kExpectHeader), as_bytes(*change.expected)});
    }
    std::optional<ByteView> value;
    if (change.value) value = as_bytes(*change.value);
    const auto written = co_await client::write_single(
        session.cluster, config,
        {.topic = change.topic, .key = as_bytes(change.key), .value = value, .headers = headers});
    if (!written) co_return tell(written.error());
    const std::string version = std::to_string(written->offset.value);
    static_cast<void>(write_out(
        (change.is_json ? json_object({{"version", version}}) : "version " + version) + '\n'));
    co_return kOk;
}

/// Prints the changes to one key as they arrive.
class KeyWatch {
  public:
    KeyWatch(Session& session, KeyPlan plan, std::int64_t count_max)
        : session_(session),
          plan_(std::move(plan)),
          left_(count_max),
          fetcher_(session.cluster, {.isolation = client::Isolation::kReadCommitted}) {}

    /// Prints the current entry, then each change.
    static port::Task<int> run(KeyWatch* self) {
        self->session_.stop = [self] {
            self->left_ = 0;
            self->fetcher_.interrupt();
        };
        const auto begun = co_await self->begin();
        int exit_code = begun ? kOk : tell(begun.error());
        while (exit_code == kOk && self->left_ > 0) {
            const auto polled = co_await self->fetcher_.poll(self->session_.deadline());
            if (!polled) exit_code = tell(polled.error());
            if (!polled) break;
            for (const client::Fetched& fetched : *polled) {
                if (fetched.error) exit_code = tell(*fetched.error);
                for (const ByteView batch : fetched.batches) self->print(batch, fetched.from);
            }
            if (const auto checked = co_await self->check_again(); !checked) {
                exit_code = tell(checked.error());
            }
        }
        self->session_.stop = nullptr;
        co_await self->fetcher_.close();
        co_return exit_code;
    }

  private:
    port::Task<client::Result<void>> begin() {
        const Instant deadline = session_.deadline();
        DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr topic,
                           co_await session_.cluster.shape_of(plan_.topic, deadline));
        DLOG_CO_TRY(co_await client::check_watch(session_.cluster, plan_.topic, deadline));
        DLOG_CO_TRY(co_await encode_keys(&session_, &plan_));
        client::KeyReader reader(session_.cluster, plan_.topic);
        DLOG_CO_TRY_ASSIGN(const auto only,
                           co_await reader.partition_of(plan_.keys.front(), deadline));
        std::vector<std::int32_t> partitions;
        for (std::int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
            if (!only || i == *only) partitions.push_back(i);
        }
        // Get the end offsets before reading the current value, so that no change is missed.
        DLOG_CO_TRY_ASSIGN(const auto ends,
                           co_await client::list_offsets(session_.cluster, plan_.topic, partitions,
                                                         client::kLatestOffset, deadline,
                                                         client::Isolation::kReadCommitted));
        for (const client::ListedOffset& end : ends) {
            fetcher_.assign(plan_.topic, end.partition, end.offset);
        }
        DLOG_CO_TRY_ASSIGN(const auto now, co_await reader.get(plan_.keys, {}, deadline));
        if (!now.empty()) tell_of(now.front());
        co_return {};
    }

    /// An empty table may still get a `key.format`, after which no record would have our key.
    port::Task<client::Result<void>> check_again() {
        constexpr Duration kInterval = seconds(5);
        const Instant deadline = session_.deadline();
        if (seen_ != kNoOffset || left_ == 0 || deadline < last_deadline_ + kInterval) co_return {};
        last_deadline_ = deadline;
        auto checked = co_await client::check_watch(session_.cluster, plan_.topic, deadline);
        if (!checked && checked.error().kind != client::ErrorKind::kBadRequest) co_return {};
        co_return checked;
    }

    void print(ByteView batch, Offset from) {
        auto reader = record::BatchReader::open(batch, scratch_);
        if (!reader || reader->header().is_control()) return;
        record::Record record;
        while (left_ > 0) {
            const auto has_record = reader->next(record);
            if (!has_record || !*has_record) return;
            const bool is_ours = record.key && as_text(*record.key) == plan_.keys.front();
            if (!is_ours || record.offset < from || record.offset <= seen_) continue;
            if (record.value) {
                tell_of({.key = plan_.keys.front(),
                         .value = std::string(as_text(*record.value)),
                         .version = record.offset,
                         .timestamp = record.timestamp});
            } else {
                --left_;
                static_cast<void>(
                    write_out(plan_.is_json ? json_object({{"key", json_string(plan_.keys.front())},
                                                           {"value", "null"},
                                                           {"version", "-1"}}) +
                                                  '\n'
                                            : "(erased)\n"));
            }
        }
    }

    void tell_of(const client::KeyEntry& entry) {
        seen_ = entry.version;
        --left_;
        static_cast<void>(write_out(line_of(entry, plan_.is_json, false)));
    }

    Session& session_;
    KeyPlan plan_;
    std::int64_t left_;
    client::Fetcher fetcher_;
    record::ReaderScratch scratch_;
    Offset seen_ = kNoOffset;
    Instant last_deadline_ = session_.deadline();
};

using KeyLookup = port::Task<int> (*)(Session&, KeyPlan);

port::Task<int> read_at(Session& session, const Invocation* invocation, KeyLookup read,
                        KeyPlan plan) {
    if (const auto time = read_time(session, *invocation, plan); !time) {
        co_return tell(kUsage, time.error());
    }
    co_return co_await read(session, std::move(plan));
}

/// Runs `read` on the keys that the command names.
int run_read(const Invocation& invocation, KeyLookup read) {
    KeyPlan plan{.topic = invocation.arguments.front(), .is_json = invocation.is_on("json")};
    plan.keys.assign(invocation.arguments.begin() + 1, invocation.arguments.end());
    if (plan.keys.empty()) plan.keys.emplace_back();
    return run_session(invocation, [&](Session& session) {
        return read_at(session, &invocation, read, std::move(plan));
    });
}

/// Runs a write, which is conditional with `--if-version` or, for a new key, `--if-absent`.
int run_change(const Invocation& invocation, std::optional<std::string> value) {
    KeyWrite change{.topic = invocation.arguments.at(0),
                    .key = invocation.arguments.at(1),
                    .value = std::move(value),
                    .is_json = invocation.is_on("json")};
    if (invocation.is_given("if-version")) {
        const auto version =
            whole_number("if-version", invocation.option("if-version"), 0, INT64_MAX);
        if (!version) return tell(kUsage, version.error());
        change.expected = std::to_string(*version);
    }
    if (change.value && invocation.is_on("if-absent")) {
        if (change.expected)
            return tell(kUsage, "--if-version and --if-absent are mutually exclusive");
        change.expected = std::to_string(kNoOffset.value);
    }
    return run_session(invocation,
                       [&](Session& session) { return write_key(session, std::move(change)); });
}

}  // namespace

int kv_get(const Invocation& invocation) {
    return run_read(invocation, get_values);
}

int kv_scan(const Invocation& invocation) {
    return run_read(invocation, scan);
}

int kv_put(const Invocation& invocation) {
    return run_change(invocation, invocation.arguments.at(2));
}

int kv_erase(const Invocation& invocation) {
    return run_change(invocation, std::nullopt);
}

int kv_watch(const Invocation& invocation) {
    const KeyPlan plan{.topic = invocation.arguments.at(0),
                       .keys = {invocation.arguments.at(1)},
                       .is_json = invocation.is_on("json")};
    std::int64_t count = INT64_MAX;
    if (invocation.is_given("count")) {
        const auto given = whole_number("count", invocation.option("count"), 1, INT64_MAX);
        if (!given) return tell(kUsage, given.error());
        count = *given;
    }
    std::optional<KeyWatch> watch;
    return run_session(
        invocation,
        [&](Session& session) { return KeyWatch::run(&watch.emplace(session, plan, count)); },
        true);
}

}  // namespace dlog::cli
