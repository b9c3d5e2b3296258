#include "backup/source.h"

#include <algorithm>
#include <utility>

#include "backup/sequences.h"
#include "backup/written_ranges.h"
#include "client/copies.h"
#include "client/partition_text.h"
#include "port/clock.h"
#include "protocol/messages/read_commit_index.h"
#include "transfer/copied_settings.h"
#include "transfer/describe_configs.h"

namespace dlog::backup {

using port::Task;
using protocol::ErrorCode;

namespace {

constexpr std::int32_t kSequenceFetchBytes = 1 << 20;

Range range_at(HybridTime time, const client::RangeResponse& response) {
    // Retention may have deleted the records of the cut since the snapshot.
    const Offset end(std::max(response.first, response.end));
    Cut cut{.time = time, .end = end};
    for (const auto& excluded : response.excluded) {
        cut.excluded.push_back({Offset(excluded.first_offset), ProducerId(excluded.producer_id)});
    }
    return {.start = Offset(response.first), .end = end, .cut = std::move(cut)};
}

/// A mirror copies a transaction to each partition separately, so a snapshot of its target can
/// divide it. The ranges that replace those cuts divide it only if it has not reached some of its
/// partitions at all.
Task<Result<void>> replace_mirror_ranges(client::Cluster& cluster,
                                         const std::vector<SavedTopic>* topics, Ranges* ranges) {
    std::vector<std::string> names;
    for (const SavedTopic& topic : *topics) names.push_back(topic.definition.name);
    DLOG_CO_TRY_ASSIGN(const auto described, co_await transfer::describe_all(
                                                 cluster, client::ConfigTarget::Kind::kTopic,
                                                 std::move(names), cluster.default_deadline()));
    std::vector<SavedTopic> mirrors;
    for (const SavedTopic& topic : *topics) {
        const auto found = described.find(topic.definition.name);
        if (found != described.end() && found->second.own.contains(client::kMirrorSourceSetting)) {
            mirrors.push_back(topic);
            // A federation's topics are written like a mirror's, but have no transactions.
            const auto source = transfer::value_in(found->second.own, client::kMirrorSourceSetting);
            if (!transfer::is_federated(source)) ranges->mirrors.insert(topic.definition.id);
        }
    }
    if (mirrors.empty()) co_return {};
    DLOG_CO_TRY_ASSIGN(Ranges written, co_await read_written_ranges(cluster, &mirrors));
    for (auto& [name, partitions] : written.of) ranges->of[name] = std::move(partitions);
    ranges->has_whole_transactions = written.has_whole_transactions;
    co_return {};
}

Task<client::Result<IndexPage>> request_index_page(client::Cluster& cluster,
                                                   client::TopicInfoPtr topic,
                                                   std::int32_t partition, Offset from) {
    const std::string place = client::partition_text(topic->name, partition);
    const auto index = static_cast<std::size_t>(partition);
    if (index >= topic->partitions.size() || topic->partitions[index].leader.value < 0) {
        co_return unexpected(client::broker_error(ErrorCode::kLeaderNotAvailable, place));
    }
    DLOG_CO_TRY_ASSIGN(const auto connection,
                       co_await cluster.connection_to(topic->partitions[index].leader));
    protocol::ReadCommitIndexRequest request{
        .topic = topic->name, .partition = partition, .from = from.value};
    DLOG_CO_TRY_ASSIGN(
        const auto response,
        co_await connection->call(std::move(request), {.deadline = cluster.default_deadline()}));
    if (response->error_code != ErrorCode::kNone) {
        co_return unexpected(client::broker_error(response->error_code, place));
    }
    ByteView bytes = response->page;
    auto page = storage::take_page(bytes);
    if (!page || response->compacted_end < 0) {
        co_return unexpected(
            client::Error{.kind = client::ErrorKind::kBadResponse, .detail = "ReadCommitIndex"});
    }
    co_return IndexPage{.page = *std::move(page),
                        .high_watermark = Offset(response->high_watermark),
                        .compacted_end = Offset(response->compacted_end),
                        .stored_start = Offset(response->stored_start)};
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

Task<Result<Ranges>> read_ranges(client::Cluster& cluster, const std::vector<SavedTopic>* topics,
                                 std::optional<client::Snapshot> snapshot) {
    if (topics->empty()) co_return Ranges{};
    client::TopicSizes sizes;
    for (const SavedTopic& topic : *topics) {
        sizes[topic.definition.address()] = topic.partitions.back().number + 1;
    }
    const auto found =
        co_await client::list_cuts(cluster, sizes, snapshot, cluster.default_deadline());
    if (!found && found.error().kind == client::ErrorKind::kUnsupported)
        co_return co_await read_written_ranges(cluster, topics);
    if (!found) co_return unexpected(found.error());
    const client::Cuts& cuts = *found;
    Ranges ranges{.snapshot = cuts.snapshot};
    for (const SavedTopic& topic : *topics) {
        const auto& partitions = cuts.ranges.at(topic.definition.address());
        for (std::size_t i = 0; i < partitions.size(); ++i) {
            ranges.of[topic.definition.name][static_cast<std::int32_t>(i)] =
                range_at(cuts.snapshot.time, partitions[i]);
        }
    }
    DLOG_CO_TRY(co_await replace_mirror_ranges(cluster, topics, &ranges));
    co_return ranges;
}

Task<Result<std::optional<std::int64_t>>> read_later_value(client::Cluster& cluster,
                                                           const transfer::TopicDefinition* topic,
                                                           std::int32_t partition, Offset from) {
    auto scan = SequenceScan::of(*topic, from);
    if (!scan) co_return std::nullopt;
    const std::string address = topic->address();
    DLOG_CO_TRY_ASSIGN(const Range range, co_await read_range(cluster, address, partition));
    for (from = std::max(from, range.start); from < range.end;) {
        client::Fetcher fetcher(cluster, fetcher_config(kSequenceFetchBytes, address));
        fetcher.assign(address, partition, from);
        const auto fetched = co_await fetch_next(cluster, fetcher, address, topic->id);
        co_await fetcher.close();
        if (!fetched) co_return unexpected(fetched.error());
        if (fetched->error) co_return unexpected(*fetched->error);
        for (const ByteView batch : fetched->batches) {
            const auto taken = scan->take(batch);
            if (!taken) co_return failed(std::string(record::error_text(taken.error())));
        }
        from = fetched->next_offset;
    }
    co_return scan->furthest();
}

Task<Result<IndexPage>> read_index_page(client::Cluster& cluster,
                                        const transfer::TopicDefinition* topic,
                                        std::int32_t partition, Offset from) {
    const Instant deadline = failover_deadline(cluster);
    for (Backoff backoff;;) {
        DLOG_CO_TRY_ASSIGN(const auto shape, co_await cluster.shape_of(topic->address(), deadline));
        if (shape->id != topic->id) co_return failed("topic " + topic->name + " was deleted");
        auto page = co_await request_index_page(cluster, shape, partition, from);
        if (page) co_return *std::move(page);
        cluster.forget_topic(topic->address());
        if (!page.error().is_retriable() || !co_await cluster.pause(backoff, deadline)) {
            co_return unexpected(page.error());
        }
    }
}

client::FetcherConfig fetcher_config(std::int32_t bytes_max, std::string_view topic) {
    return {.wait_max = milliseconds(100),
            .partition_bytes_max = bytes_max,
            .isolation = transfer::is_address(topic) ? client::Isolation::kReadCut
                                                     : client::Isolation::kReadUncommitted,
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
        if (is_deleted) co_return failed("the topic was deleted");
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
    client::Fetcher fetcher(cluster, fetcher_config(1, topic));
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
    return transfer::setting_of(topic, "cleanup.policy").contains("compact") ||
           transfer::setting_of(topic, "model") == "table";
}

}  // namespace dlog::backup
