#include "cli/records/rewinder.h"

#include <algorithm>
#include <charconv>
#include <numeric>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "cli/deliveries.h"
#include "client/admin/admin.h"
#include "client/consumer/fetcher.h"
#include "client/partition_text.h"
#include "client/producer/producer.h"
#include "client/ranges.h"
#include "client/producer/transactions.h"
#include "port/clock.h"
#include "record/expectation.h"

namespace dlog::cli {

using client::Result;
using port::Task;

namespace {

constexpr Duration kOpenTransactionWaitMost = seconds(10);
/// The default of transaction.max.timeout.ms.
constexpr Duration kTransactionMost = seconds(900);
constexpr std::string_view kBackupHint = "`dlog backup restore` can bring back an older state";

std::unexpected<client::Error> refuse(std::string text) {
    return unexpected(
        client::Error{.kind = client::ErrorKind::kRefused, .detail = std::move(text)});
}

std::int64_t integer_setting(const TopicSettings& settings, std::string_view name) {
    std::int64_t number = 0;
    if (const auto found = settings.find(name); found != settings.end()) {
        std::from_chars(found->second.data(), found->second.data() + found->second.size(), number);
    }
    return number;
}

std::vector<std::int32_t> first_partitions(std::int32_t count) {
    std::vector<std::int32_t> partitions(static_cast<std::size_t>(count));
    std::iota(partitions.begin(), partitions.end(), 0);
    return partitions;
}

struct RewoundPartition {
    std::string topic;
    std::int32_t partition = 0;

    [[nodiscard]] std::string text() const { return client::partition_text(topic, partition); }
};

/// Fetches about a megabyte of committed records from `from` on, where the log has some. With
/// `keeps_all_batches` it returns markers and aborted batches too.
Task<Result<client::Fetched>> fetch(Rewind* rewind, const RewoundPartition* place, Offset from,
                                    bool keeps_all_batches = false) {
    client::Cluster& cluster = rewind->cluster;
    client::Fetcher fetcher(cluster, {.isolation = client::Isolation::kReadCommitted,
                                      .keeps_all_batches = keeps_all_batches});
    fetcher.assign(place->topic, place->partition, from);
    const Instant deadline = cluster.default_deadline();
    Result<std::vector<client::Fetched>> polled;
    const auto has_news = [&] {
        return !polled ||
               (!polled->empty() && (polled->front().error || polled->front().next_offset > from));
    };
    while (!has_news() && cluster.ports().clock.now() < deadline) {
        polled = co_await fetcher.poll(deadline);
    }
    co_await fetcher.close();
    if (!has_news()) {
        co_return unexpected(
            client::Error{.kind = client::ErrorKind::kTimedOut, .detail = place->text()});
    }
    if (!polled) co_return unexpected(std::move(polled).error());
    if (polled->front().error) co_return unexpected(*polled->front().error);
    rewind->on_read(polled->front().frame.size());
    co_return std::move(polled->front());
}

/// Steps through the records of a fetch, from its offset on. A record is valid until the next call.
class RecordCursor {
  public:
    explicit RecordCursor(const client::Fetched& fetched) : fetched_(fetched) {}

    /// Null at the end.
    [[nodiscard]] Result<const record::Record*> next() {
        const record::Result<bool> has_record = advance();
        if (has_record) return *has_record ? &record_ : nullptr;
        return unexpected(
            client::unreadable(fetched_.topic, fetched_.partition, has_record.error()));
    }

  private:
    record::Result<bool> advance() {
        while (true) {
            if (!reader_) {
                if (next_batch_ == fetched_.batches.size()) return false;
                DLOG_TRY_ASSIGN(
                    reader_, record::BatchReader::open(fetched_.batches[next_batch_++], scratch_));
            }
            DLOG_TRY_ASSIGN(const bool has_record, reader_->next(record_));
            if (has_record && record_.offset >= fetched_.from) return true;
            if (!has_record) reader_.reset();
        }
    }

    const client::Fetched& fetched_;
    std::size_t next_batch_ = 0;
    record::ReaderScratch scratch_;
    std::optional<record::BatchReader> reader_;
    record::Record record_;
};

Task<Result<void>> read_records(Rewind* rewind, const RewoundPartition* place, Offset from,
                                Offset end,
                                std::function<Result<void>(const record::Record&)> take) {
    while (from < end) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched, co_await fetch(rewind, place, from));
        for (RecordCursor cursor(fetched);;) {
            DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
            if (record == nullptr || record->offset >= end) break;
            DLOG_CO_TRY(take(*record));
        }
        from = fetched.next_offset;
    }
    co_return {};
}

/// Tells the plan of the first place in [from, end) where compaction has removed records.
Task<Result<void>> find_gap(Rewind* rewind, const RewoundPartition* place, Offset from, Offset end,
                            RewindPlan* plan) {
    while (from < end) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await fetch(rewind, place, from, true));
        for (const ByteView batch : fetched.batches) {
            const auto header = record::read_batch_header(batch);
            DLOG_ASSERT(header.has_value());  // The fetcher has checked it.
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

/// All rewinds that name the same topic first share it, so a new one fences the one before.
std::string transactional_id_of(const Rewind& rewind) {
    return "dlog-rewind-" + rewind.topics.front().topic;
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

/// The ranges of committed records, once they contain all that was written before the call. If a
/// transaction is open, it first fences `fenced_id`, unless that is empty.
Task<Result<client::TopicRanges>> settled_ranges(client::Cluster* cluster, client::TopicSizes sizes,
                                                 std::string fenced_id) {
    std::map<std::string, std::vector<client::ListedOffset>> written;
    for (const auto& [topic, count] : sizes) {
        DLOG_CO_TRY_ASSIGN(written[topic], co_await client::list_offsets(
                                               *cluster, topic, first_partitions(count),
                                               client::kLatestOffset, cluster->default_deadline()));
    }
    const Instant give_up = std::min(cluster->default_deadline(),
                                     cluster->ports().clock.now() + kOpenTransactionWaitMost);
    while (true) {
        DLOG_CO_TRY_ASSIGN(
            client::TopicRanges ranges,
            co_await client::list_ranges(*cluster, sizes, cluster->default_deadline()));
        std::string open;
        for (const auto& [topic, ends] : written) {
            for (const client::ListedOffset& end : ends) {
                const auto& range = ranges.at(topic).at(static_cast<std::size_t>(end.partition));
                if (range.end < end.offset.value)
                    open = client::partition_text(topic, end.partition);
            }
        }
        if (open.empty()) co_return ranges;
        if (!fenced_id.empty()) {
            DLOG_CO_TRY(co_await fence(cluster, std::exchange(fenced_id, {})));
            continue;
        }
        if (!co_await cluster->wait(milliseconds(20), give_up)) {
            co_return refuse("a transaction is open in " + open +
                             ", and hides the records behind it\n  wait for its end; `dlog txn "
                             "list` shows it, and `dlog txn abort` ends it");
        }
    }
}

/// The offset of the first record at or after `time`, as SQL finds it; at most `end`.
Task<Result<Offset>> first_at(client::Cluster* cluster, const RewoundPartition* place,
                              std::int64_t time_ms, Offset end) {
    DLOG_CO_TRY_ASSIGN(const auto listed,
                       co_await client::list_offsets(
                           *cluster, place->topic, std::vector(1, place->partition),
                           Timestamp{std::max<std::int64_t>(time_ms, 0)},
                           cluster->default_deadline(), client::Isolation::kReadCommitted));
    const Offset offset = listed.at(0).offset;
    co_return offset == kNoOffset ? end : std::min(offset, end);
}

/// True if min.compaction.lag.ms has kept compaction from everything after the point until now.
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
                  ") says how long old values stay, but raising it brings nothing back\n  ";
    return "the old values of " + place.text() + " may be gone: " + reason +
           std::string(kBackupHint);
}

Task<Result<void>> plan_partition(Rewind* rewind, TopicRewind* topic,
                                  const client::RangeAnswer* range, RewindPoint point) {
    client::Cluster* const cluster = &rewind->cluster;
    const RewoundPartition place{topic->topic, range->partition_index};
    const Offset start(range->first);
    const Offset end(range->end);
    Offset cut = point.offset;
    if (point.time) {
        DLOG_CO_TRY_ASSIGN(cut, co_await first_at(cluster, &place, point.time->ms + 1, end));
    } else if (cut > end) {
        co_return refuse(place.text() + " ends at offset " + std::to_string(end.value));
    }
    cut = std::max(cut, start);
    if (cut > start) topic->had_records = true;
    RewindPlan plan(start, cut);
    const auto add_later = [&](const record::Record& one) -> Result<void> {
        plan.add_later(one);
        if (plan.memory_bytes() <= rewind->memory_bytes_left) return {};
        return refuse("too many keys have changed in " + place.text() +
                      "\n  raise --max-memory-mb, or rewind one --partition at a time");
    };
    const auto add_earlier = [&](const record::Record& one) -> Result<void> {
        plan.add_earlier(one);
        return {};
    };
    DLOG_CO_TRY(co_await read_records(rewind, &place, cut, end, add_later));
    rewind->memory_bytes_left -= plan.memory_bytes();
    if (plan.has_later_records()) {
        DLOG_CO_TRY(co_await read_records(rewind, &place, start, cut, add_earlier));
    }
    // These come last, so that they cover a compaction that has run during the reading.
    DLOG_CO_TRY(co_await find_gap(rewind, &place, start, cut, &plan));
    if (plan.has_earlier_gap()) DLOG_CO_TRY(co_await find_gap(rewind, &place, cut, end, &plan));
    const std::int64_t lag_ms = integer_setting(topic->settings, "min.compaction.lag.ms");
    DLOG_CO_TRY_ASSIGN(const bool is_kept,
                       co_await is_protected(cluster, &place, point, lag_ms, end));
    if (const HistoryLoss loss = plan.loss(is_kept); loss != HistoryLoss::kNone) {
        co_return refuse(history_loss_text(loss, place, start, lag_ms));
    }
    std::vector<KeyChange> changes = plan.take_changes();
    if (changes.empty()) co_return {};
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
    if (info->is_internal) co_return refuse(name + " is internal: only the nodes write to it");
    DLOG_CO_TRY_ASSIGN(
        const auto settings,
        co_await client::describe_settings(cluster, {.name = name}, cluster.default_deadline()));
    TopicRewind& topic = rewind->topics.emplace_back(TopicRewind{.topic = name});
    for (const client::Setting& one : settings) topic.settings[one.name] = one.value.value_or("");
    if (auto obstacle = find_obstacle(name, topic.settings)) co_return refuse(*std::move(obstacle));
    const auto count = static_cast<std::int32_t>(info->partitions.size());
    if (point.partition >= count) {
        co_return refuse(name + " has no partition " + std::to_string(*point.partition));
    }
    if (!point.time && !point.partition && count > 1) {
        co_return refuse(
            name + " has " + std::to_string(count) +
            " partitions, and an offset belongs to one\n  name it with --partition, or "
            "give a time with --to");
    }
    co_return count;
}

/// The transaction of a rewind.
struct Writing {
    Rewind* rewind;
    client::Producer& producer;
    const Deliveries& deliveries;
};

/// `source` is null for a deletion.
Task<Result<void>> send_change(const Writing* writing, const RewoundPartition* place,
                               const KeyChange* change, const record::Record* source) {
    if (writing->rewind->is_stopped) co_return refuse("the rewind was interrupted");
    if (writing->deliveries.first_error) co_return unexpected(*writing->deliveries.first_error);
    std::vector<record::RecordHeader> headers;
    if (source != nullptr) headers = lasting_headers(*source);
    // The offset of a deletion is stricter than -1: it also notices `dlog forget`, which writes
    // one.
    const std::string expected = std::to_string(change->latest.value);
    headers.push_back({as_bytes(record::kExpectHeader), as_bytes(expected)});
    co_return co_await writing->producer.send({.topic = place->topic,
                                               .partition = place->partition,
                                               .key = as_bytes(change->key),
                                               .value = source ? source->value : std::nullopt,
                                               .headers = headers});
}

/// Reads the old values once more, and sends each as it comes.
Task<Result<void>> send_changes(const Writing* writing, RewoundPartition place,
                                std::span<const KeyChange> left) {
    for (; !left.empty() && left.front().source == kNoOffset; left = left.subspan(1)) {
        DLOG_CO_TRY(co_await send_change(writing, &place, &left.front(), nullptr));
    }
    while (!left.empty()) {
        DLOG_CO_TRY_ASSIGN(const client::Fetched fetched,
                           co_await fetch(writing->rewind, &place, left.front().source));
        for (RecordCursor cursor(fetched); !left.empty();) {
            DLOG_CO_TRY_ASSIGN(const record::Record* const record, cursor.next());
            if (record == nullptr) break;
            if (record->offset != left.front().source) continue;
            if (fingerprint_of(*record) != left.front().source_print) break;
            DLOG_CO_TRY(co_await send_change(writing, &place, &left.front(), record));
            left = left.subspan(1);
        }
        if (!left.empty() && left.front().source < fetched.next_offset) {
            co_return refuse("the old value of the key \"" +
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
    if (writing->rewind->is_stopped) co_return refuse("the rewind was interrupted");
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
    // If this fails too, the coordinator aborts the transaction when its time is up.
    (void)co_await transactions.abort(cluster.default_deadline());
    const auto conflict = record::find_conflict(sent.error().detail);
    if (!conflict) co_return sent;
    co_return refuse(
        "another client has written the key \"" + conflict->key +
        "\" meanwhile\n  stop the writers, or run the command again to undo that write "
        "as well");
}

client::ProducerConfig rewind_producer_config(const Rewind& rewind) {
    client::ProducerConfig config{
        // An old value may have fitted into max.message.bytes only because it was compressed.
        .compression = codec::Compression::kLz4,
        .delivery_timeout = rewind.cluster.config().request_timeout,
        .may_create_topics = false,
        .transactional_id = transactional_id_of(rewind),
        // The topics' readers wait for so long if this process is killed.
        .transaction_timeout = std::min(seconds(60) + rewind.planning_time * 10, kTransactionMost)};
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
    DLOG_CO_TRY_ASSIGN(const client::TopicRanges ranges,
                       co_await settled_ranges(&rewind->cluster, std::move(sizes), fenced_id));
    for (TopicRewind& topic : rewind->topics) {
        for (const client::RangeAnswer& range : ranges.at(topic.topic)) {
            if (point.partition && point.partition != range.partition_index) continue;
            DLOG_CO_TRY(co_await plan_partition(rewind, &topic, &range, point));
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
    // A commit is answered before the partitions know of it. The next statement must see it.
    client::TopicSizes sizes;
    for (const TopicRewind& topic : rewind->topics) {
        if (!topic.partitions.empty()) sizes[topic.topic] = topic.partitions.back().partition + 1;
    }
    (void)co_await settled_ranges(&rewind->cluster, std::move(sizes), "");
    co_return {};
}

}  // namespace dlog::cli
