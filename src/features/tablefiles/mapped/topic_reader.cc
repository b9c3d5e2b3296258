#include "tablefiles/mapped/topic_reader.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <numeric>
#include <utility>

#include "base/hex.h"
#include "base/key_partition.h"
#include "base/reserved_name.h"
#include "base/result.h"
#include "client/admin/admin.h"
#include "client/compaction_strategy.h"
#include "client/partition_text.h"
#include "client/ranges.h"
#include "port/clock.h"
#include "protocol/messages/describe_catalog.h"
#include "record/batch.h"
#include "record/error.h"
#include "record/rank.h"
#include "schema/columns.h"
#include "serde/cdc/key_format.h"
#include "tablefiles/tablefile/atomic_words.h"

namespace dlog::mapped {

using port::Task;

namespace {

// These two limits bound how far `as_of`, the time up to which the rows are current, lags while the
// topic is idle.
constexpr Duration kWaitMax = milliseconds(250);
constexpr std::int64_t kShapeAgeMaxMs = 500;
constexpr Duration kRecheckInterval = seconds(2);
/// A build waits this long for an open transaction that blocks later records.
constexpr std::int64_t kTransactionWaitMs = 1'000;

std::size_t index_of(const client::Fetched& fetched) {
    return static_cast<std::size_t>(fetched.partition);
}

std::unexpected<Error> unfit(std::string text) {
    return unexpected(Error{ErrorKind::kUnfit, std::move(text)});
}

}  // namespace

TopicReader::TopicReader(client::Cluster& cluster, std::string topic)
    : cluster_(cluster),
      topic_(std::move(topic)),
      address_(topic_),
      fetcher_(cluster, {.wait_max = kWaitMax,
                         .partition_bytes_max = 4 << 20,
                         .isolation = client::Isolation::kReadCommitted}) {}

Timestamp TopicReader::now() const {
    return cluster_.ports().clock.wall_now();
}

std::unexpected<Error> TopicReader::outdated(std::string_view change) const {
    return unexpected(Error{ErrorKind::kOutdated, "topic " + topic_ + " " + std::string(change)});
}

client::Error TopicReader::named(client::Error error) const {
    if (const std::size_t at = error.detail.find(address_); at != std::string::npos) {
        error.detail.replace(at, address_.size(), topic_);
    }
    return error;
}

template <class T>
Result<T> TopicReader::named(client::Result<T> result) const {
    if (!result) return unexpected(error_of(named(std::move(result).error())));
    return *std::move(result);
}

/// Refreshes the topic's id, and returns its partition count.
Task<Result<std::size_t>> TopicReader::describe() {
    shape_time_ = now();
    cluster_.forget_topic(topic_);
    DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr topic,
                       converted(co_await cluster_.shape_of(topic_, cluster_.default_deadline())));
    id_ = topic->id;
    co_return topic->partitions.size();
}

Task<Result<void>> TopicReader::choose_address() {
    protocol::DescribeCatalogRequest request;
    request.snapshot_time = -1;
    const auto response =
        co_await cluster_.call_any(std::move(request), cluster_.default_deadline());
    if (!response && response.error().kind == client::ErrorKind::kUnsupported) co_return {};
    if (!response) co_return unexpected(error_of(response.error()));
    constexpr int kDigits = 16;
    address_ = std::string(kReservedNamePrefix) + hex(id_.high, kDigits) + hex(id_.low, kDigits);
    // An earlier reader may have cached fewer partitions.
    cluster_.forget_topic(address_);
    co_return {};
}

Task<Result<void>> TopicReader::load_strategy() {
    DLOG_CO_TRY_ASSIGN(strategy_, named(co_await client::describe_strategy(
                                      cluster_, address_, cluster_.default_deadline())));
    co_return {};
}

Task<Result<void>> TopicReader::check_settings() {
    recheck_at_ = cluster_.ports().clock.now() + kRecheckInterval;
    std::vector<std::string> names{"cleanup.policy", "delete.retention.ms", "encryption",
                                   "key.format", std::string(schema::kSetting)};
    DLOG_CO_TRY_ASSIGN(const client::SettingValues settings,
                       named(co_await client::describe_table_settings(
                           cluster_, address_, std::move(names), cluster_.default_deadline())));
    // Apache Kafka hides the settings from clients that have only the Read privilege.
    if (!settings.empty()) knows_settings_ = true;
    for (const auto& [name, value] : settings) {
        if (name == schema::kSetting) {
            const auto columns = schema::parse_columns(value);
            skips_misplaced_ =
                progress_.partitions.size() > 1 && columns && schema::has_key(*columns);
        }
        if (name == "cleanup.policy" && !value.contains("compact")) {
            co_return unfit("topic " + topic_ +
                            " is not compacted, so it does not keep each key's "
                            "latest record: `dlog topic alter " +
                            topic_ + " --config cleanup.policy=compact` changes that");
        }
        if (name == "encryption" && value == "per-key") {
            co_return unfit("topic " + topic_ +
                            " has encryption=per-key: a table file would keep "
                            "the values that `dlog forget` has to erase");
        }
        if (name == "key.format" && !cdc::KeyFormat::prefixes_of(value).all.empty()) {
            co_return unfit("topic " + topic_ +
                            " has a key.format with several schemas, so a table file would have a "
                            "row under each: build it from a materialized view of the table");
        }
        if (name == "delete.retention.ms") {
            std::from_chars(value.data(), value.data() + value.size(), delete_retention_ms_);
        }
    }
    co_return {};
}

Task<Result<void>> TopicReader::check_shape() {
    const TopicId known = id_;
    DLOG_CO_TRY_ASSIGN(const std::size_t count, co_await describe());
    if (id_ != known) co_return outdated("was deleted and recreated");
    if (count != progress_.partitions.size()) co_return outdated("has more partitions now");
    co_return {};
}

/// Detects log truncation: the offsets of lost records are reused under a later leader epoch
/// (KIP-101).
Task<Result<void>> TopicReader::check_epochs(Instant deadline) {
    std::vector<LeaderEpoch> epochs;
    for (const tablefile::Position& one : progress_.partitions) epochs.push_back(one.epoch);
    // By name: once that denotes another topic, the file is rebuilt whatever the result.
    const auto ends = co_await client::list_epoch_ends(cluster_, topic_, epochs, deadline);
    // Apache Kafka does not support this request.
    if (!ends && ends.error().kind == client::ErrorKind::kUnsupported) co_return {};
    if (!ends) co_return unexpected(error_of(ends.error()));
    for (std::size_t i = 0; i < epochs.size() && i < ends->size(); ++i) {
        const bool is_kept = (*ends)[i].epoch_end > progress_.partitions[i].last.value;
        if (epochs[i] != kNoEpoch && !is_kept) co_return outdated("has lost records");
    }
    co_return {};
}

/// Detects changes that fetches do not show: new settings, and a log that was replaced by one of
/// the same length.
Task<Result<void>> TopicReader::recheck() {
    const bool has_skipped = skips_misplaced_;
    DLOG_CO_TRY(co_await check_settings());
    if (has_skipped != skips_misplaced_) co_return outdated("has gained or lost its PRIMARY KEY");
    Result<void> checked = co_await check_epochs(cluster_.ports().clock.now() + kWaitMax);
    // A partition without a leader must not stop the others.
    if (!checked && checked.error().kind == ErrorKind::kCluster) co_return {};
    co_return checked;
}

Task<Result<void>> TopicReader::begin() {
    DLOG_CO_TRY_ASSIGN(const std::size_t count, co_await describe());
    if (count == 0 || count > tablefile::kPartitionsMax || topic_.size() > UINT8_MAX) {
        co_return unfit("topic " + topic_ +
                        " has a name or partition count that table files do not support");
    }
    DLOG_CO_TRY(co_await choose_address());
    std::vector<std::int32_t> partitions(count);
    std::iota(partitions.begin(), partitions.end(), 0);
    DLOG_CO_TRY_ASSIGN(
        const auto starts,
        named(co_await client::list_offsets(cluster_, address_, std::move(partitions),
                                            client::kEarliestOffset, cluster_.default_deadline())));
    progress_ = {.as_of = kNoTimestamp, .partitions = std::vector<tablefile::Position>(count)};
    DLOG_CO_TRY(co_await load_strategy());
    DLOG_CO_TRY(co_await check_settings());
    for (const client::ListedOffset& start : starts) {
        const Offset first = std::clamp(start.offset, Offset{0}, tablefile::kOffsetMax);
        progress_.partitions.at(static_cast<std::size_t>(start.partition)) = {
            .start = first, .next = first, .end = first};
    }
    assign();
    co_return {};
}

Task<Result<void>> TopicReader::resume(TopicId id, tablefile::Progress progress) {
    id_ = id;
    progress_ = std::move(progress);
    DLOG_CO_TRY(co_await check_shape());
    DLOG_CO_TRY(co_await choose_address());
    DLOG_CO_TRY(co_await load_strategy());
    DLOG_CO_TRY(co_await check_settings());
    if (progress_.as_of == tablefile::kNeverCurrent) {
        co_return outdated("had an open transaction when the file was built");
    }
    if (now().ms - progress_.as_of.ms > delete_retention_ms_) {
        co_return outdated("has not been read within its delete.retention.ms");
    }
    DLOG_CO_TRY(co_await check_epochs(cluster_.default_deadline()));
    assign();
    co_return {};
}

void TopicReader::assign() {
    freshness_.assign(progress_.partitions.size(),
                      {.as_of = progress_.as_of, .asked_after = now()});
    for (std::size_t i = 0; i < progress_.partitions.size(); ++i) {
        fetcher_.assign(address_, static_cast<std::int32_t>(i), progress_.partitions[i].next);
    }
}

/// The fetcher retries a dropped topic until its deadline, so this looks up the name in between.
Task<Result<std::vector<client::Fetched>>> TopicReader::poll() {
    const Instant deadline = cluster_.default_deadline();
    const auto has_error = [](const client::Fetched& one) { return one.error.has_value(); };
    for (Duration wait = kWaitMax * 2;; wait = wait * 2) {
        const Instant until = std::min(deadline, cluster_.ports().clock.now() + wait);
        auto fetched = co_await fetcher_.poll(until);
        if (!fetched || std::ranges::any_of(*fetched, has_error))
            DLOG_CO_TRY(co_await check_shape());
        if (fetched || !fetched.error().is_retriable() || until == deadline) {
            co_return named(std::move(fetched));
        }
    }
}

Task<Result<void>> TopicReader::read(Take take) {
    const Timestamp polled_at = now();
    DLOG_CO_TRY_ASSIGN(const std::vector<client::Fetched> answers, co_await poll());
    // Without a catalog, fetches identify the topic by name. After a failed fetch, the refreshed
    // metadata may belong to a recreated topic.
    const client::TopicInfoPtr known = cluster_.known_topic(topic_);
    if (known == nullptr || known->id != id_ ||
        std::abs(now().ms - shape_time_.ms) >= kShapeAgeMaxMs) {
        DLOG_CO_TRY(co_await check_shape());
    }
    for (const client::Fetched& fetched : answers) DLOG_CO_TRY(check_answer(fetched));
    if (knows_settings_ && cluster_.ports().clock.now() >= recheck_at_) {
        DLOG_CO_TRY(co_await recheck());
    }
    if (std::ranges::any_of(answers, [this](const auto& one) { return has_new_epoch(one); })) {
        DLOG_CO_TRY(co_await check_epochs(cluster_.default_deadline()));
    }
    for (const client::Fetched& fetched : answers) {
        for (const ByteView batch : fetched.batches) DLOG_CO_TRY(read_batch(fetched, batch, take));
        note_answer(fetched, polled_at);
    }
    const Timestamp oldest = std::ranges::min(freshness_, {}, &Freshness::as_of).as_of;
    progress_.as_of = std::min(oldest, shape_time_);
    co_return {};
}

Result<void> TopicReader::check_answer(const client::Fetched& fetched) const {
    if (fetched.error && fetched.error->code == protocol::ErrorCode::kOffsetOutOfRange) {
        return outdated("no longer contains the next offset to read");
    }
    if (fetched.error) return unexpected(error_of(named(*fetched.error)));
    // Retention, TRUNCATE and DeleteRecords remove keys without writing tombstones.
    if (fetched.log_start_offset > progress_.partitions[index_of(fetched)].start) {
        return outdated("begins at a later offset now");
    }
    if (std::max(fetched.next_offset, fetched.replicated_end) >= tablefile::kOffsetMax) {
        return unfit("topic " + topic_ + " has offsets too large for a table file");
    }
    return {};
}

bool TopicReader::has_new_epoch(const client::Fetched& fetched) const {
    const LeaderEpoch known = progress_.partitions[index_of(fetched)].epoch;
    if (known == kNoEpoch || fetched.batches.empty()) return false;
    const auto header = record::read_batch_header(fetched.batches.back());
    return !header || header->leader_epoch != known;
}

Result<void> TopicReader::read_batch(const client::Fetched& fetched, ByteView batch,
                                     const Take& take) {
    const auto unreadable = [&](record::Error error) {
        return unexpected(
            error_of(client::Error{.kind = client::ErrorKind::kCorrupt,
                                   .detail = client::partition_text(topic_, fetched.partition) +
                                             ": " + std::string(record::error_text(error))}));
    };
    auto reader = record::BatchReader::open(batch, scratch_);
    if (!reader) return unreadable(reader.error());
    tablefile::Position& position = progress_.partitions[index_of(fetched)];
    for (record::Record record;;) {
        const auto has_record = reader->next(record);
        if (!has_record) return unreadable(has_record.error());
        if (!*has_record) return {};
        // Records without a key may date from before compaction was enabled.
        if (record.offset < position.next || !record.key) continue;
        if (record.offset >= fetched.next_offset) return unreadable(record::Error::kCorruptRecord);
        position.last = record.offset;
        position.next = record.offset + 1;
        position.end = std::max(fetched.replicated_end, position.next);
        position.epoch = std::max(reader->header().leader_epoch, kNoEpoch);
        const auto count = static_cast<std::int32_t>(progress_.partitions.size());
        if (skips_misplaced_ && partition_for_key(*record.key, count) != fetched.partition) {
            if (record.value) ++misplaced_count_;
            continue;
        }
        tablefile::Row row{.key = as_text(*record.key),
                           .origin = tablefile::Origin::of(
                               static_cast<std::uint32_t>(fetched.partition), record.timestamp),
                           .rank = record::rank_of(strategy_, record)};
        if (record.value) row.value = as_text(*record.value);
        DLOG_TRY(take(row));
    }
}

void TopicReader::note_answer(const client::Fetched& fetched, Timestamp polled_at) {
    tablefile::Position& position = progress_.partitions[index_of(fetched)];
    position.next = std::max(position.next, fetched.next_offset);
    position.end = std::max(fetched.replicated_end, position.next);

    // Remember an end offset and when it was seen. Reaching it advances `as_of`, even if the reader
    // never catches up with the current end.
    Freshness& freshness = freshness_[index_of(fetched)];
    if (freshness.goal == kNoOffset || position.next == position.end) {
        freshness.goal = position.end;
        freshness.goal_time = freshness.asked_after;
    }
    if (position.next >= freshness.goal) {
        freshness.as_of = freshness.goal_time;
        freshness.goal = kNoOffset;
    } else if (freshness.as_of == kNoTimestamp && position.next >= fetched.high_watermark &&
               polled_at.ms - freshness.goal_time.ms >= kTransactionWaitMs) {
        freshness.as_of = tablefile::kNeverCurrent;
    }
    freshness.asked_after = polled_at;
}

}  // namespace dlog::mapped
