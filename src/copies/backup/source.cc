#include "backup/source.h"

#include <algorithm>
#include <utility>

#include "client/admin/admin.h"
#include "client/ranges.h"
#include "port/clock.h"
#include "transfer/referenced_topics.h"

namespace dlog::backup {

using port::Task;
using protocol::ErrorCode;

namespace {

/// Uses ListOffsets, which every Kafka broker supports. The end offsets are read at different
/// times, so a transaction may have ended in only some of the partitions.
Task<Result<void>> add_listed_ranges(client::Cluster& cluster, const SavedTopic* topic,
                                     Ranges* ranges) {
    const std::string& name = topic->definition.name;
    std::vector<std::int32_t> numbers;
    for (const SavedPartition& partition : topic->partitions) numbers.push_back(partition.number);
    DLOG_CO_TRY_ASSIGN(const auto starts, co_await client::list_offsets(
                                              cluster, name, numbers, client::kEarliestOffset,
                                              cluster.default_deadline()));
    DLOG_CO_TRY_ASSIGN(const auto ends,
                       co_await client::list_offsets(cluster, name, numbers, client::kLatestOffset,
                                                     cluster.default_deadline(),
                                                     client::Isolation::kReadUncommitted));
    for (const auto& one : starts) ranges->of[name][one.partition].start = one.offset;
    for (const auto& one : ends) ranges->of[name][one.partition].end = one.offset;
    co_return {};
}

Task<Result<void>> add_ranges(client::Cluster& cluster, std::vector<const SavedTopic*> topics,
                              Ranges* ranges) {
    client::TopicSizes sizes;
    for (const SavedTopic* const topic : topics) {
        sizes[topic->definition.name] = topic->partitions.back().number + 1;
    }
    const auto found =
        co_await client::list_written_ranges(cluster, sizes, cluster.default_deadline());
    if (found) {
        for (const auto& [name, partitions] : *found) {
            for (std::size_t i = 0; i < partitions.size(); ++i) {
                ranges->of[name][static_cast<std::int32_t>(i)] = {Offset(partitions[i].first),
                                                                  Offset(partitions[i].end)};
            }
        }
        co_return {};
    }
    // Fall back to ListOffsets if the broker lacks this request (Apache Kafka), or if transactions
    // overlap continuously.
    if (found.error().kind != client::ErrorKind::kUnsupported &&
        found.error().code != ErrorCode::kConcurrentTransactions) {
        co_return unexpected(found.error());
    }
    ranges->has_whole_transactions = false;
    for (const SavedTopic* const topic : topics) {
        DLOG_CO_TRY(co_await add_listed_ranges(cluster, topic, ranges));
    }
    co_return {};
}

Task<client::Result<client::Fetched>> poll_until(client::Cluster& cluster, client::Fetcher& fetcher,
                                                 Instant deadline) {
    while (cluster.ports().clock.now() < deadline) {
        DLOG_CO_TRY_ASSIGN(std::vector<client::Fetched> answers, co_await fetcher.poll(deadline));
        for (client::Fetched& one : answers) {
            if (one.error || one.next_offset > one.from) co_return std::move(one);
        }
    }
    co_return unexpected(client::Error{.kind = client::ErrorKind::kTimedOut,
                                       .detail = "records that the partition had a moment ago"});
}

}  // namespace

Task<Result<Ranges>> read_ranges(client::Cluster& cluster, const std::vector<SavedTopic>* topics) {
    Ranges ranges;
    // A continuous query writes its rows and its progress in one transaction. Its range is
    // therefore requested together with those of its target and of the other queries that write
    // there.
    const auto output_of = [](const SavedTopic& topic) {
        const std::string target = transfer::target_of(topic.definition);
        return target.empty() ? topic.definition.name : target;
    };
    std::map<std::string, std::vector<const SavedTopic*>> unasked;
    for (const SavedTopic& topic : *topics) unasked[output_of(topic)].push_back(&topic);
    // Read a live view's range before those of its inputs, so that the view is not ahead of them.
    for (auto topic = topics->rbegin(); topic != topics->rend(); ++topic) {
        if (!topic->definition.is_live()) continue;
        auto together = std::exchange(unasked[output_of(*topic)], {});
        if (together.empty()) continue;
        DLOG_CO_TRY(co_await add_ranges(cluster, std::move(together), &ranges));
    }
    std::vector<const SavedTopic*> others;
    for (const auto& [name, left] : unasked) others.insert(others.end(), left.begin(), left.end());
    DLOG_CO_TRY(co_await add_ranges(cluster, std::move(others), &ranges));
    co_return ranges;
}

Task<Result<Range>> read_range(client::Cluster& cluster, std::string topic,
                               std::int32_t partition) {
    SavedTopic wanted{.definition = {.name = topic}};
    wanted.partitions.push_back({.number = partition});
    Ranges ranges;
    DLOG_CO_TRY(co_await add_listed_ranges(cluster, &wanted, &ranges));
    co_return ranges.of[topic][partition];
}

client::FetcherConfig fetcher_config(std::int32_t bytes_max) {
    return {.wait_max = milliseconds(100),
            .partition_bytes_max = bytes_max,
            .isolation = client::Isolation::kReadUncommitted,
            .keeps_all_batches = true};
}

Instant failover_deadline(const client::Cluster& cluster) {
    return cluster.default_deadline() + cluster.config().request_timeout;
}

Task<Result<client::Fetched>> fetch_next(client::Cluster& cluster, client::Fetcher& fetcher,
                                         std::string topic, TopicId id) {
    const Instant deadline = failover_deadline(cluster);
    // The fetcher retries a deleted topic until its deadline, so poll in intervals and check for
    // deletion in between.
    for (Duration wait = seconds(1);; wait = wait * 2) {
        const Instant until = std::min(deadline, cluster.ports().clock.now() + wait);
        auto fetched = co_await poll_until(cluster, fetcher, until);
        if (fetched) co_return *std::move(fetched);
        if (until == deadline || !fetched.error().is_retriable())
            co_return unexpected(fetched.error());
        cluster.forget_topic(topic);
        const auto shape = co_await cluster.shape_of(topic, deadline);
        const bool is_deleted = shape ? id != TopicId() && (*shape)->id != id
                                      : shape.error().code == ErrorCode::kUnknownTopicOrPartition;
        if (is_deleted) co_return failed("topic " + topic + " was deleted");
    }
}

bool is_same_batch(const BatchMark& saved, const record::BatchHeader& found, bool is_compacted) {
    // Compaction leaves offset gaps in Apache Kafka, and empty batches in DLog.
    if (found.base_offset >= saved.end) return is_compacted || saved.record_count == 0;
    if (found.base_offset == saved.first && found.crc == saved.crc) return true;
    if (saved.record_count == 0) return found.record_count == 0;
    if (!is_compacted || found.leader_epoch != saved.epoch) return false;
    if (found.record_count == 0) return true;
    return found.base_offset == saved.first && found.next_offset() == saved.end &&
           (found.record_count < saved.record_count || found.has_delete_horizon());
}

Task<Result<bool>> has_batch(client::Cluster& cluster, std::string topic, std::int32_t partition,
                             BatchMark saved, bool is_compacted, TopicId id) {
    // A broker returns the first batch regardless of the size limit (KIP-74).
    client::Fetcher fetcher(cluster, fetcher_config(1));
    fetcher.assign(topic, partition, saved.end - 1);
    const auto fetched = co_await fetch_next(cluster, fetcher, topic, id);
    co_await fetcher.close();
    if (!fetched) co_return unexpected(fetched.error());
    if (fetched->batches.empty()) {
        if (fetched->error->code == ErrorCode::kOffsetOutOfRange) co_return false;
        co_return unexpected(*fetched->error);
    }
    co_return is_same_batch(saved, *record::read_batch_header(fetched->batches.front()),
                            is_compacted);
}

bool is_compacted(const transfer::TopicDefinition& topic) {
    return transfer::setting_of(topic, "cleanup.policy").contains("compact");
}

}  // namespace dlog::backup
