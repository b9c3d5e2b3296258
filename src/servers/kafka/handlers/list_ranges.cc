/// ListRanges: the offset ranges and transactions that are visible to a read_committed reader.
#include <algorithm>
#include <vector>

#include "kafka/handlers/column_files.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "node/core.h"
#include "partition/committed_range.h"
#include "protocol/messages/list_ranges.h"

namespace dlog::kafka {

namespace {

using protocol::ListRangesRequest;
using protocol::ListRangesResponse;
using RangesResult = ListRangesResponse::RangesPartitionResponse;
using RangesPart = RequestedPartition<ListRangesRequest::RangesPartition, RangesResult>;

/// Finds the transactions that a read_committed reader of the offsets up to `end` does not see.
/// Also finds the last visible transaction of each producer in `asked`, which is sorted. A commit
/// or abort marker bumps its producer's epoch (KIP-890).
void compare(const std::vector<partition::ProducerStatus>& producers, Offset end,
             const std::vector<std::int64_t>& asked, RangesResult& answer) {
    for (const partition::ProducerStatus& producer : producers) {
        const bool ended_behind = producer.marker_offset >= end;
        const bool is_open = producer.transaction_start != kNoOffset;
        const std::int32_t epoch = producer.epoch.value;
        if (ended_behind || is_open) {
            answer.unseen.push_back(
                {.producer_id = producer.id.value, .epoch = ended_behind ? 0 : epoch + 1});
        }
        const bool has_ended = producer.marker_offset != kNoOffset;
        if (has_ended && std::ranges::binary_search(asked, producer.id.value)) {
            answer.seen.push_back(
                {.producer_id = producer.id.value, .epoch = ended_behind ? epoch - 1 : epoch});
        }
    }
}

/// Runs on the partition's core. `producers` holds the request's producer ids, sorted.
port::Task<void> find_range(node::Core* owner, RangesPart* part,
                            const std::vector<std::int64_t>* producers) {
    RangesResult& answer = *part->answer;
    const auto latest =
        co_await find_latest(*owner, part->topic_id, PartitionId(answer.partition_index));
    if (!latest) {
        answer.error_code = latest.error();
        co_return;
    }
    const partition::PartitionPtr& partition = *latest;
    const partition::CommittedRange range = partition::committed_range(*partition);
    answer.topic_id = part->topic_id;
    answer.end = range.end.value;
    answer.first = range.first.value;
    answer.record_count = range.record_count.value_or(-1);
    answer.is_plain = !partition->has_transactions();
    answer.epoch = range.epoch.value;
    // For an epoch without records in the log, `end_of_epoch` returns the end of the previous
    // epoch.
    const LeaderEpoch epoch{part->asked->epoch};
    const auto ended = partition->end_of_epoch(epoch);
    if (ended && ended->epoch == epoch) answer.epoch_end = ended->end_offset.value;
    if (part->asked->end >= 0 && !answer.is_plain) {
        compare(partition->producers(), Offset{part->asked->end}, *producers, answer);
    }
}

}  // namespace

port::Task<Response> handle_list_ranges(Request request) {
    node::Core& core = *request.core;
    auto body = decode_request<ListRangesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    std::ranges::sort(body->producers);
    ListRangesResponse response;
    NamedPartitions named;
    std::vector<RangesPart> parts = resolve_partitions<RangesPart>(
        *body, response, topics_for(request), [&](const node::TopicView& topic, const auto& asked) {
            return named.take(topic, asked.partition_index);
        });
    co_await visit_owners(&core, &parts, [&](node::Core* owner, RangesPart* part) {
        return find_range(owner, part, &body->producers);
    });
    if (body->wants_columns) co_await count_column_files(&core, &response);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
