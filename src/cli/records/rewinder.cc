#include "cli/records/rewinder.h"

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/hybrid_conversions.h"
#include "base/lookup.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/row_id.h"
#include "cli/deliveries.h"
#include "client/admin/admin.h"
#include "client/consumer/record_cursor.h"
#include "client/partition_text.h"
#include "client/producer/producer.h"
#include "client/producer/transactions.h"
#include "client/snapshot.h"
#include "port/clock.h"
#include "record/expectation.h"
#include "schema/kind.h"
#include "serde/cdc/table_format.h"

namespace dlog::cli {

using client::refused;
using client::Result;
using port::Task;

namespace {

constexpr Duration kOpenTransactionWaitMax = seconds(10);
/// The default of transaction.max.timeout.ms.
constexpr Duration kTransactionMax = seconds(900);
constexpr std::string_view kBackupHint = "`dlog backup restore` can recover an older state";

std::int64_t integer_setting(const TopicSettings& settings, std::string_view name) {
    const auto found = settings.find(name);
    return found == settings.end() ? 0 : parse_prefix<std::int64_t>(found->second);
}

std::vector<std::int32_t> first_partitions(std::int32_t count) {
    std::vector<std::int32_t> partitions(static_cast<std::size_t>(count));
    std::iota(partitions.begin(), partitions.end(), 0);
    return partitions;
}

struct RewoundPartition {
    std::string topic;
    std::int32_t partition = 0;
    client::CutFilter cut = {};

    [[nodiscard]] std::string text() const { return client::partition_text(topic, partition); }
};

/// Fetches about a megabyte of committed records starting at `from`, which must be before the log
/// end. With `keeps_all_batches`, also returns control batches and aborted batches.
Task<Result<client::Fetched>> fetch(Rewind* rewind, const RewoundPartition* place, Offset from,
                                    bool keeps_all_batches = false) {
    DLOG_CO_TRY_ASSIGN(client::Fetched fetched,
                       co_await client::fetch_once(&rewind->cluster, place->topic, place->partition,
                                                   from, keeps_all_batches, place->cut));
    rewind->on_read(fetched.frame.size());
    co_return fetched;
}

Task<Result<void>> read_records(Rewind* rewind, const RewoundPartition* place, Offset from,
                                Offset end,
                                std::function<Result<void>(const record::Record&)> take) {
    while (from < end) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched, co_await fetch(rewind, place, from));
        for (client::RecordCursor cursor(fetched);;) {
            DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
            if (record == nullptr || record->offset >= end) break;
            DLOG_CO_TRY(take(*record));
        }
        from = fetched.next_offset;
    }
    co_return {};
}

/// Reports the first compaction gap in [from, end) to the plan.
Task<Result<void>> find_gap(Rewind* rewind, const RewoundPartition* place, Offset from, Offset end,
                            RewindPlan* plan) {
    while (from < end) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await fetch(rewind, place, from, true));
        for (const ByteView batch : fetched.batches) {
            const auto header = record::read_batch_header(batch);
            DLOG_ASSERT(header.has_value());  // The fetcher has already validated it.
            if (header->base_offset > from) {
                plan->add_gap(from, header->base_offset);
                co_return {};
            }
            if (!header->is_control() && header->record_count <= header->last_offset_delta) {
                plan->add_gap(header->base_offset, header->next_offset());
                co_return {};
            }
            from = header->next_offset();
            if (from >= end) break;
        }
    }
    co_return {};
}

/// Rewinds with the same first topic share this id, so a new rewind fences the previous one.
std::string transactional_id_of(const Rewind& rewind) {
    return std::string(schema::kRewindIdPrefix) + rewind.topics.front().topic;
}

/// Aborts the open transaction under this id, if there is one.
Task<Result<void>> fence(client::Cluster* cluster, std::string transactional_id) {
    Deliveries deliveries;
    client::Producer producer(*cluster, {.transactional_id = std::move(transactional_id)},
                              deliveries);
    producer.start();
    const Result<void> fenced =
        co_await producer.transactions().initialize(cluster->default_deadline());
    co_await producer.close();
    co_return fenced;
}

Offset stable_end_of(const client::RangeResponse& cut) {
    return Offset(cut.excluded.empty() ? cut.end : cut.excluded.front().first_offset);
}

/// Returns the cuts of a snapshot once they include everything written before the call. If a
/// transaction is open, first fences `fenced_id`, unless it is empty.
Task<Result<client::Cuts>> settled_cuts(client::Cluster* cluster, client::TopicSizes sizes,
                                        std::string fenced_id) {
    std::map<std::string, std::vector<client::ListedOffset>> written;
    for (const auto& [topic, count] : sizes) {
        DLOG_CO_TRY_ASSIGN(written[topic], co_await client::list_offsets(
                                               *cluster, topic, first_partitions(count),
                                               client::kLatestOffset, cluster->default_deadline()));
    }
    const Instant give_up = std::min(cluster->default_deadline(),
                                     cluster->ports().clock.now() + kOpenTransactionWaitMax);
    while (true) {
        DLOG_CO_TRY_ASSIGN(
            client::Cuts cuts,
            co_await client::list_cuts(*cluster, sizes, {}, cluster->default_deadline()));
        std::string open;
        for (const auto& [topic, ends] : written) {
            for (const client::ListedOffset& end : ends) {
                const auto& cut = cuts.ranges.at(topic).at(static_cast<std::size_t>(end.partition));
                if (stable_end_of(cut) < end.offset)
                    open = client::partition_text(topic, end.partition);
            }
        }
        if (open.empty()) co_return cuts;
        if (!fenced_id.empty()) {
            DLOG_CO_TRY(co_await fence(cluster, std::exchange(fenced_id, {})));
            continue;
        }
        if (!co_await cluster->wait(milliseconds(20), give_up)) {
            co_return refused(
                "a transaction is open in " + open +
                ", and hides later records\n  wait for it to finish, or use `dlog txn "
                "list` and `dlog txn abort`");
        }
    }
}

/// Returns the cuts at the rewind point, or none if commit timestamps do not decide it. `now` is
/// the time of the current snapshot.
Task<Result<client::TopicRanges>> past_cuts(client::Cluster* cluster, client::TopicSizes sizes,
                                            RewindPoint point, HybridTime now) {
    if (!point.time || point.uses_record_time) {
        co_return client::TopicRanges();
    }
    // A snapshot's time is positive.
    const HybridTime time = last_hybrid_time_in(std::max(*point.time, Timestamp{0}));
    const client::Snapshot snapshot{.time = std::min(time, now)};
    auto cuts = co_await client::list_cuts(*cluster, std::move(sizes), snapshot,
                                           cluster->default_deadline());
    if (cuts) co_return std::move(cuts->ranges);
    if (cuts.error().code != client::kSnapshotInGap) co_return unexpected(cuts.error());
    co_return refused(cuts.error().detail + "\n  --record-time rewinds to an approximate state");
}

/// Returns the offset of the first record at or after `time_ms`, as SQL does, capped at `end`.
Task<Result<Offset>> first_at(client::Cluster* cluster, const RewoundPartition* place,
                              std::int64_t time_ms, Offset end) {
    DLOG_CO_TRY_ASSIGN(
        const auto listed,
        co_await client::list_offsets(*cluster, place->topic, std::vector(1, place->partition),
                                      Timestamp{std::max<std::int64_t>(time_ms, 0)},
                                      cluster->default_deadline()));
    const Offset offset = listed.at(0).offset;
    co_return offset == kNoOffset ? end : std::min(offset, end);
}

/// Whether min.compaction.lag.ms still protects all records after the rewind point from compaction.
Task<Result<bool>> is_protected(client::Cluster* cluster, const RewoundPartition* place,
                                RewindPoint point, std::int64_t lag_ms, Offset end) {
    if (lag_ms <= 0) co_return false;
    const std::int64_t earliest_ms = cluster->ports().clock.wall_now().ms - lag_ms;
    if (point.time) co_return point.time->ms >= earliest_ms;
    DLOG_CO_TRY_ASSIGN(const Offset first, co_await first_at(cluster, place, earliest_ms, end));
    co_return point.offset >= first;
}

std::string history_loss_text(HistoryLoss loss, const RewoundPartition& place, Offset start,
                              std::int64_t lag_ms) {
    DLOG_ASSERT(loss != HistoryLoss::kNone);
    const std::string reason =
        loss == HistoryLoss::kRetention
            ? "its records before offset " + std::to_string(start.value) + " have been deleted\n  "
            : "it has been compacted\n  min.compaction.lag.ms (" + std::to_string(lag_ms) +
                  ") sets how long old values are kept, but raising it restores nothing\n  ";
    return "the old values of " + place.text() + " may be lost: " + reason +
           std::string(kBackupHint);
}

/// `past` is the partition's cut at the rewind point, or null.
Task<Result<void>> plan_partition(Rewind* rewind, TopicRewind* topic,
                                  const client::RangeResponse* range,
                                  const client::RangeResponse* past, RewindPoint point) {
    client::Cluster* const cluster = &rewind->cluster;
    const RewoundPartition place{topic->topic, range->partition_index, client::filter_of(*range)};
    const Offset start(range->first);
    const Offset end(range->end);
    Offset cut = point.offset;
    RewoundPartition past_place = place;
    const bool is_by_commit_time = past != nullptr && past->has_commit_times;
    if (is_by_commit_time) {
        past_place.cut = client::filter_of(*past);
        cut = std::min(Offset(past->end), end);
    } else if (point.time) {
        DLOG_CO_TRY_ASSIGN(cut, co_await first_at(cluster, &place, point.time->ms + 1, end));
    } else if (cut > end) {
        co_return refused(place.text() + " ends at offset " + std::to_string(end.value));
    }
    cut = std::max(cut, start);
    if (cut > start) topic->had_records = true;
    KeyPrefixes prefixes =
        cdc::KeyFormat::prefixes_of(value_or_empty(topic->settings, cdc::kKeyFormatSetting));
    std::ranges::reverse(prefixes.all);  // Only the newest schema can express every key.
    RewindPlan plan(start, cut, std::move(prefixes));
    const auto add_later = [&](const record::Record& one) -> Result<void> {
        plan.add_later(one);
        if (plan.memory_bytes() <= rewind->memory_bytes_left) return {};
        return refused("too many keys have changed in " + place.text() +
                       "\n  raise --max-memory-mb, or rewind one --partition at a time");
    };
    const auto add_earlier = [&](const record::Record& one) -> Result<void> {
        if (value_or_empty(topic->settings, schema::kKindSetting) == schema::kTableKind &&
            (!one.key || is_row_id(as_text(*one.key))))
            return refused(place.topic +
                           " had no PRIMARY KEY at that time\n  read its rows with SELECT ... AT "
                           "(TIMESTAMP => ...)");
        plan.add_earlier(one);
        return {};
    };
    const Offset first_later =
        is_by_commit_time ? std::clamp(stable_end_of(*past), start, cut) : cut;
    DLOG_CO_TRY(co_await read_records(rewind, &place, first_later, end, add_later));
    rewind->memory_bytes_left -= plan.memory_bytes();
    if (plan.has_later_records()) {
        DLOG_CO_TRY(co_await read_records(rewind, &past_place, start, cut, add_earlier));
    }
    // Check for gaps last, to also detect a compaction that ran during the reads.
    DLOG_CO_TRY(co_await find_gap(rewind, &place, start, cut, &plan));
    if (plan.has_earlier_gap()) DLOG_CO_TRY(co_await find_gap(rewind, &place, cut, end, &plan));
    const std::int64_t lag_ms = integer_setting(topic->settings, "min.compaction.lag.ms");
    DLOG_CO_TRY_ASSIGN(const bool is_kept,
                       co_await is_protected(cluster, &place, point, lag_ms, end));
    if (const HistoryLoss loss = plan.loss(is_kept); loss != HistoryLoss::kNone) {
        co_return refused(history_loss_text(loss, place, start, lag_ms));
    }
    std::vector<KeyChange> changes = plan.take_changes();
    if (changes.empty()) co_return {};
    if (past != nullptr && !is_by_commit_time) topic->lacks_commit_times = true;
    if (changes.front().kind == KeyChange::Kind::kDelete) {
        if (plan.has_earlier_gap()) topic->trusts_lag = true;
        if (start > Offset(0)) topic->trusts_start = true;
    }
    topic->partitions.push_back({place.partition, std::move(changes)});
    co_return {};
}

/// Adds the topic to the rewind, and returns its number of partitions.
Task<Result<std::int32_t>> add_rewind_topic(Rewind* rewind, std::string name, RewindPoint point) {
    client::Cluster& cluster = rewind->cluster;
    DLOG_CO_TRY_ASSIGN(const client::TopicInfoPtr info,
                       co_await cluster.topic(name, false, cluster.default_deadline()));
    if (info->is_internal) co_return refused(name + " is internal: only the nodes write to it");
    DLOG_CO_TRY_ASSIGN(
        const auto settings,
        co_await client::describe_settings(cluster, {.name = name}, cluster.default_deadline()));
    TopicRewind& topic = rewind->topics.emplace_back(TopicRewind{.topic = name});
    for (const client::Setting& one : settings) topic.settings[one.name] = one.value.value_or("");
    if (auto obstacle = find_obstacle(name, topic.settings))
        co_return refused(*std::move(obstacle));
    const auto count = static_cast<std::int32_t>(info->partitions.size());
    if (point.partition >= count) {
        co_return refused(name + " has no partition " + std::to_string(*point.partition));
    }
    if (!point.time && !point.partition && count > 1) {
        co_return refused(name + " has " + std::to_string(count) +
                          " partitions, and offsets are per partition\n  add --partition, or "
                          "specify a time with --to");
    }
    co_return count;
}

/// The transaction of a rewind.
struct Writing {
    Rewind* rewind;
    client::Producer& producer;
    const Deliveries& deliveries;
};

/// `source` is null for a tombstone.
Task<Result<void>> send_change(const Writing* writing, const RewoundPartition* place,
                               const KeyChange* change, const record::Record* source) {
    if (writing->rewind->is_stopped) co_return refused("the rewind was interrupted");
    if (writing->deliveries.first_error) co_return unexpected(*writing->deliveries.first_error);
    std::vector<record::RecordHeader> headers;
    if (source != nullptr) headers = copyable_headers(*source);
    // Make the write conditional on the key's latest offset, even for a tombstone. Expecting -1
    // (absent) would miss a concurrent `dlog forget`, which writes another tombstone.
    const std::string expected = std::to_string(change->latest.value);
    headers.push_back({as_bytes(record::kExpectHeader), as_bytes(expected)});
    co_return co_await writing->producer.send({.topic = place->topic,
                                               .partition = place->partition,
                                               .key = as_bytes(change->key),
                                               .value = source ? source->value : std::nullopt,
                                               .headers = headers});
}

/// Sends the tombstones, then re-reads the old values and sends each as it is fetched.
Task<Result<void>> send_changes(const Writing* writing, RewoundPartition place,
                                std::span<const KeyChange> left) {
    for (; !left.empty() && left.front().source == kNoOffset; left = left.subspan(1)) {
        DLOG_CO_TRY(co_await send_change(writing, &place, &left.front(), nullptr));
    }
    while (!left.empty()) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await fetch(writing->rewind, &place, left.front().source));
        for (client::RecordCursor cursor(fetched); !left.empty();) {
            DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
            if (record == nullptr) break;
            if (record->offset != left.front().source) continue;
            if (fingerprint_of(*record) != left.front().source_print) break;
            DLOG_CO_TRY(co_await send_change(writing, &place, &left.front(), record));
            left = left.subspan(1);
        }
        if (!left.empty() && left.front().source < fetched.next_offset) {
            co_return refused("the old value of the key \"" +
                              record::short_key(as_bytes(left.front().key)) + "\" in " +
                              place.text() +
                              " has just been forgotten or compacted\n  run the command again");
        }
    }
    co_return {};
}

Task<Result<void>> send_rewind_records(const Writing* writing) {
    for (const TopicRewind& topic : writing->rewind->topics) {
        for (const PartitionRewind& one : topic.partitions) {
            DLOG_CO_TRY(co_await send_changes(writing, {topic.topic, one.partition}, one.changes));
        }
    }
    co_await writing->producer.flush();
    if (writing->deliveries.first_error) co_return unexpected(*writing->deliveries.first_error);
    if (writing->rewind->is_stopped) co_return refused("the rewind was interrupted");
    co_return {};
}

Task<Result<void>> run_transaction(const Writing* writing) {
    client::Cluster& cluster = writing->rewind->cluster;
    client::Transactions& transactions = writing->producer.transactions();
    DLOG_CO_TRY(co_await transactions.initialize(cluster.default_deadline()));
    DLOG_CO_TRY(transactions.begin());
    const Result<void> sent = co_await send_rewind_records(writing);
    if (sent) {
        const Result<void> committed = co_await transactions.commit(cluster.default_deadline());
        writing->rewind->is_in_doubt = !committed;
        co_return committed;
    }
    // If the abort also fails, the coordinator aborts the transaction on timeout.
    (void)co_await transactions.abort(cluster.default_deadline());
    const auto conflict = record::find_conflict(sent.error().detail);
    if (!conflict) co_return sent;
    co_return refused(
        "another client has written the key \"" + conflict->key +
        "\" concurrently\n  stop the writers, or run the command again to undo that write as well");
}

client::ProducerConfig rewind_producer_config(const Rewind& rewind) {
    client::ProducerConfig config{
        // An old value may fit within max.message.bytes only when compressed.
        .compression = codec::Compression::kLz4,
        .delivery_timeout = rewind.cluster.config().request_timeout,
        .may_create_topics = false,
        .transactional_id = transactional_id_of(rewind),
        // If this process is killed, read_committed consumers are blocked for this long.
        .transaction_timeout = std::min(seconds(60) + rewind.planning_time * 10, kTransactionMax)};
    for (const TopicRewind& topic : rewind.topics) {
        const auto most =
            static_cast<std::size_t>(integer_setting(topic.settings, "max.message.bytes"));
        if (most > 1) config.batch_bytes_max = std::min(config.batch_bytes_max, most / 2);
    }
    return config;
}

}  // namespace

Task<Result<void>> plan_rewind(Rewind* rewind, std::vector<std::string> topics, RewindPoint point) {
    DLOG_ASSERT(!topics.empty() && point.time.has_value() == (point.offset == kNoOffset));
    const port::Clock& clock = rewind->cluster.ports().clock;
    const Instant begin = clock.now();
    client::TopicSizes sizes;
    for (const std::string& name : topics) {
        if (sizes.contains(name)) continue;
        DLOG_CO_TRY_ASSIGN(sizes[name], co_await add_rewind_topic(rewind, name, point));
    }
    const std::string fenced_id = rewind->is_dry ? "" : transactional_id_of(*rewind);
    DLOG_CO_TRY_ASSIGN(const client::Cuts now,
                       co_await settled_cuts(&rewind->cluster, sizes, fenced_id));
    DLOG_CO_TRY_ASSIGN(const client::TopicRanges past,
                       co_await past_cuts(&rewind->cluster, sizes, point, now.snapshot.time));
    for (TopicRewind& topic : rewind->topics) {
        for (const client::RangeResponse& range : now.ranges.at(topic.topic)) {
            if (point.partition && point.partition != range.partition_index) continue;
            const auto index = static_cast<std::size_t>(range.partition_index);
            const auto* const then = past.empty() ? nullptr : &past.at(topic.topic).at(index);
            DLOG_CO_TRY(co_await plan_partition(rewind, &topic, &range, then, point));
        }
    }
    rewind->planning_time = clock.now() - begin;
    co_return {};
}

Task<Result<void>> write_rewind(Rewind* rewind) {
    Deliveries deliveries;
    client::Producer producer(rewind->cluster, rewind_producer_config(*rewind), deliveries);
    producer.start();
    const Writing writing{rewind, producer, deliveries};
    const Result<void> written = co_await run_transaction(&writing);
    co_await producer.close();
    if (!written) co_return written;
    // A commit is acknowledged before its markers reach the partitions. Wait for them, so that the
    // next statement sees the rewind.
    client::TopicSizes sizes;
    for (const TopicRewind& topic : rewind->topics) {
        if (!topic.partitions.empty()) sizes[topic.topic] = topic.partitions.back().partition + 1;
    }
    (void)co_await settled_cuts(&rewind->cluster, std::move(sizes), "");
    co_return {};
}

}  // namespace dlog::cli
