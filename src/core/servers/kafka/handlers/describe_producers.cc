/// DescribeProducers: the idempotent and transactional producers that partitions track (KIP-664).
#include <vector>

#include "kafka/handlers/handlers.h"
#include "kafka/handlers/partition_routing.h"
#include "kafka/handlers/respond.h"
#include "protocol/messages/describe_producers.h"

namespace dlog::kafka {

namespace {

using protocol::DescribeProducersResponse;
using protocol::ErrorCode;
using ProducersPart =
    RequestedPartition<std::int32_t, DescribeProducersResponse::PartitionResponse>;

/// Runs on the partition's core.
port::Task<void> describe_partition_producers(node::Core* owner, ProducersPart* part) {
    const auto partition = owner->shard.find(part->topic_id, PartitionId(*part->asked));
    if (partition == nullptr) {
        part->answer->error_code = owner->missing_error(part->topic_id);
        co_return;
    }
    if (!partition->leadership().is_here) {
        part->answer->error_code = ErrorCode::kNotLeaderOrFollower;
        co_return;
    }
    for (const partition::ProducerStatus& producer : partition->producers()) {
        part->answer->active_producers.push_back(
            {.producer_id = producer.id.value,
             .producer_epoch = producer.epoch.value,
             .last_sequence = producer.last_sequence,
             .last_timestamp = producer.last_timestamp.ms,
             .coordinator_epoch = producer.coordinator_epoch,
             .current_txn_start_offset = producer.transaction_start.value});
    }
}

/// Adds error messages to the error codes in the response.
void explain(DescribeProducersResponse& response) {
    for (auto& topic : response.topics) {
        for (auto& partition : topic.partitions) {
            if (partition.error_code == ErrorCode::kUnknownTopicOrPartition) {
                partition.error_message = "There is no such topic or partition.";
            } else if (partition.error_code == ErrorCode::kInvalidRequest) {
                partition.error_message = "The partition is named twice in the request.";
            }
        }
    }
}

}  // namespace

port::Task<Response> handle_describe_producers(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<protocol::DescribeProducersRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    DescribeProducersResponse response;
    NamedPartitions named;
    std::vector<ProducersPart> parts = resolve_partitions<ProducersPart>(
        *body, response, topics_for(request),
        [&](const node::TopicView& topic, std::int32_t index) { return named.take(topic, index); });
    co_await visit_owners(&core, &parts, &describe_partition_producers);
    explain(response);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
