#include "dlog/table.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "base/result.h"
#include "client/compaction_strategy.h"
#include "client/key_encoder.h"
#include "client/key_reader.h"
#include "client/object_values.h"
#include "record/expectation.h"
#include "sdk/consumer_core.h"
#include "sdk/convert.h"
#include "sdk/core.h"
#include "sdk/outcome.h"
#include "sdk/rows_core.h"
#include "sdk/table_file_core.h"

namespace dlog {

namespace sdk {

namespace {

using Entries = std::vector<client::KeyEntry>;

std::optional<Timestamp> time_of(TimePoint time) {
    return time.is_set() ? std::optional(Timestamp{time.ms}) : std::nullopt;
}

Entry public_entry(client::KeyEntry entry) {
    return {.key = std::move(entry.key),
            .value = std::move(entry.value),
            .version = entry.version.value,
            .time = TimePoint{entry.timestamp.ms}};
}

port::Task<client::Result<void>> close_reader(std::unique_ptr<client::KeyReader> reader) {
    reader.reset();
    co_return {};
}

}  // namespace

struct TableCore {
    TableCore(Core* client, std::string_view name, Producer writer)
        : core(client), topic(name), producer(std::move(writer)) {}
    TableCore(const TableCore&) = delete;
    TableCore& operator=(const TableCore&) = delete;
    ~TableCore() {
        if (reader == nullptr) return;
        (void)core->call<void>(
            [this](client::Cluster&, Instant) { return close_reader(std::move(reader)); });
    }

    Result<Entries> read(std::vector<std::string> keys, TimePoint as_of) {
        const std::lock_guard lock(reading);
        return core->call<Entries>([&](client::Cluster& cluster, Instant deadline) {
            return reader_on(cluster).get(std::move(keys), time_of(as_of), deadline);
        });
    }

    Result<std::optional<std::int32_t>> partition_of(std::string_view key) {
        const std::lock_guard lock(reading);
        return core->call<std::optional<std::int32_t>>(
            [&](client::Cluster& cluster, Instant deadline) {
                return reader_on(cluster).partition_of(std::string(key), deadline);
            });
    }

    Result<std::string> scan_text(TimePoint as_of) {
        const std::lock_guard lock(reading);
        return core->call<std::string>([&](client::Cluster& cluster, Instant deadline) {
            return reader_on(cluster).scan_text(time_of(as_of), deadline);
        });
    }

    Result<void> check(std::optional<std::string_view> value, bool expects_absence) {
        const std::lock_guard lock(asking);
        if (!stored) {
            const auto values =
                core->call<client::KeyedValues>([&](client::Cluster& cluster, Instant deadline) {
                    return client::describe_for_write(cluster, topic, deadline);
                });
            // The broker will reject the write too, with a better message.
            if (!values && values.error().kind == ErrorKind::kBroker) return {};
            DLOG_TRY_ASSIGN(stored, values);
        }
        const auto fits = client::check_key_write(topic, *stored, value, expects_absence);
        if (!fits) return std::unexpected(public_error(fits.error()));
        return {};
    }

    Result<std::shared_ptr<const client::KeyEncoder>> key_encoder() {
        const std::lock_guard lock(asking);
        if (encoder != nullptr) return encoder;
        auto found =
            core->call<client::KeyEncoder>([&](client::Cluster& cluster, Instant deadline) {
                return client::describe_keys(cluster, topic, deadline);
            });
        // The call itself will fail too, with a better message.
        if (!found && found.error().kind == ErrorKind::kBroker)
            return std::make_shared<client::KeyEncoder>();
        if (!found) return std::unexpected(std::move(found).error());
        return encoder = std::make_shared<client::KeyEncoder>(*std::move(found));
    }

    Result<std::int64_t> write(std::string_view given_key, Bytes value,
                               std::optional<std::int64_t> version) {
        if (core->is_own_thread()) {
            return std::unexpected(
                error_of(ErrorKind::kWouldBlock, "cannot block on the client's own thread"));
        }
        DLOG_TRY_ASSIGN(const auto keys, key_encoder());
        const auto key = keys->stored(given_key, !value.is_null());
        if (!key) return std::unexpected(public_error(key.error()));
        const std::string expected = std::to_string(version.value_or(0));
        const Header header{.key = record::kExpectHeader, .value = expected};
        Outcome outcome;
        DLOG_TRY(producer.send({.topic = topic,
                                .key = *key,
                                .value = value,
                                .headers = HeaderList(&header, version ? 1 : 0)},
                               outcome));
        auto written = outcome.wait();
        if (written) return written->offset;
        Error error = std::move(written).error();
        if (record::find_conflict(error.text)) {
            error.kind = ErrorKind::kConflict;
        } else {
            // The table may have got a key.format meanwhile.
            const std::lock_guard lock(asking);
            encoder.reset();
        }
        return std::unexpected(std::move(error));
    }

    const Ref<Core> core;
    const std::string topic;
    Producer producer;
    std::mutex asking;
    /// How the topic stores values, once that is known.
    std::optional<client::KeyedValues> stored;
    std::shared_ptr<const client::KeyEncoder> encoder;
    std::mutex reading;
    /// Used only on the client thread.
    std::unique_ptr<client::KeyReader> reader;

  private:
    client::KeyReader& reader_on(client::Cluster& cluster) {
        if (reader == nullptr)
            reader = std::make_unique<client::KeyReader>(cluster, topic, core->uses_record_time());
        return *reader;
    }
};

}  // namespace sdk

const Entry* TableScan::next() {
    if (!rows_.next()) return nullptr;
    entry_ = {.key = rows_.get<std::string>(0),
              .value = rows_.get<std::string>(1),
              .version = rows_.get<std::int64_t>(2),
              .time = TimePoint{rows_.get<std::int64_t>(3)}};
    return &entry_;
}

Result<std::optional<Entry>> TableWatch::next(TimeSpan timeout) {
    if (std::exchange(is_new_, false)) return now_;
    const Instant end = sdk::monotonic_now() + sdk::duration_of(timeout);
    while (true) {
        for (; records_ && at_ < records_->size(); ++at_) {
            const Record& record = records_->begin()[at_];
            if (record.key.text() != now_.key || record.offset <= now_.version) continue;
            ++at_;
            // A tombstone is reported with the version kAbsent, not with its offset.
            return Entry{.key = now_.key,
                         .value = std::string(record.value.text()),
                         .version = record.value.is_null() ? kAbsent : record.offset,
                         .time = record.timestamp};
        }
        const Duration left = end - sdk::monotonic_now();
        if (left.ns <= 0) return std::nullopt;
        DLOG_TRY_ASSIGN(records_, consumer_.poll(TimeSpan::nanoseconds(left.ns)));
        at_ = 0;
    }
}

Table::Table(std::unique_ptr<sdk::TableCore> core) : core_(std::move(core)) {}
Table::Table(Table&& other) noexcept = default;
Table& Table::operator=(Table&& other) noexcept = default;
Table::~Table() = default;

Result<Entry> Table::get(std::string_view key, TimePoint as_of) {
    DLOG_TRY_ASSIGN(std::vector<Entry> entries, get_many({key}, as_of));
    return std::move(entries.front());
}

Result<std::vector<Entry>> Table::get_many(std::span<const std::string_view> keys,
                                           TimePoint as_of) {
    std::vector<Entry> entries;
    if (keys.empty()) return entries;
    DLOG_TRY_ASSIGN(const auto encoder, core_->key_encoder());
    std::vector<std::string> canonical;
    for (const std::string_view key : keys) canonical.push_back(encoder->canonical(key));
    DLOG_TRY_ASSIGN(const auto found, core_->read(canonical, as_of));
    for (const std::string& key : canonical) {
        const auto at = std::ranges::find(found, key, &client::KeyEntry::key);
        entries.push_back(at == found.end() ? Entry{.key = key} : sdk::public_entry(*at));
    }
    return entries;
}

Result<TableScan> Table::scan(std::string_view prefix, TimePoint as_of) {
    DLOG_TRY_ASSIGN(const std::string text, core_->scan_text(as_of));
    DLOG_TRY_ASSIGN(QueryRows rows, sdk::ask(core_->core.get(), text, {prefix}));
    return TableScan(std::move(rows));
}

Result<TableWatch> Table::watch(std::string_view key) {
    DLOG_TRY_ASSIGN(auto opened,
                    sdk::ConsumerCore::open(core_->core, {.isolation = Isolation::kReadCommitted}));
    Consumer consumer(opened.leave());
    DLOG_TRY(core_->core->call<void>([this](client::Cluster& cluster, Instant deadline) {
        return client::check_watch(cluster, core_->topic, deadline);
    }));
    DLOG_TRY_ASSIGN(const auto encoder, core_->key_encoder());
    DLOG_TRY_ASSIGN(const auto only, core_->partition_of(encoder->canonical(key)));
    // Fix the start offset before reading the current value, so that no change is missed.
    DLOG_TRY(only ? consumer.assign({core_->topic, *only}, From::end())
                  : consumer.assign_topic(core_->topic, From::end()));
    DLOG_TRY_ASSIGN(Entry now, get(key));
    return TableWatch(std::move(consumer), std::move(now));
}

Result<TableFile> Table::map(std::string_view path) {
    DLOG_TRY_ASSIGN(auto file, sdk::TableFileCore::follow(*core_->core, core_->topic, path));
    return TableFile(std::move(file));
}

Result<std::int64_t> Table::put(std::string_view key, std::string_view value) {
    DLOG_TRY(core_->check(value, false));
    return core_->write(key, value, std::nullopt);
}

Result<std::int64_t> Table::put_if(std::string_view key, std::string_view value,
                                   std::int64_t version) {
    DLOG_TRY(core_->check(value, version == kAbsent));
    return core_->write(key, value, version);
}

Result<void> Table::erase(std::string_view key) {
    DLOG_TRY(core_->check(std::nullopt, false));
    DLOG_TRY(core_->write(key, nullptr, std::nullopt));
    return {};
}

Result<void> Table::erase_if(std::string_view key, std::int64_t version) {
    DLOG_TRY(core_->check(std::nullopt, false));
    DLOG_TRY(core_->write(key, nullptr, version));
    return {};
}

Result<Table> Client::table(std::string_view topic) {
    DLOG_TRY_ASSIGN(Producer writer, producer({.linger = TimeSpan{}, .may_create_topics = false}));
    return Table(std::make_unique<sdk::TableCore>(core_, topic, std::move(writer)));
}

}  // namespace dlog
