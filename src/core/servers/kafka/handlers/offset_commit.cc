/// OffsetCommit, and TxnOffsetCommit, which commits offsets in a transaction (KIP-447). Unknown
/// topics are rejected here; the group coordinator handles the others.
#include <utility>
#include <vector>

#include "base/assert.h"
#include "coordination/runtime/groups.h"
#include "kafka/authorization.h"
#include "kafka/group_routing.h"
#include "kafka/handlers/handlers.h"
#include "kafka/handlers/respond.h"
#include "kafka/transactional_id.h"
#include "node/core.h"
#include "protocol/messages/offset_commit.h"
#include "protocol/messages/txn_offset_commit.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::OffsetCommitRequest;
using protocol::OffsetCommitResponse;

constexpr std::int16_t kFirstCommitVersionWithIds = 10;
constexpr std::int16_t kFirstTransactionalVersionWithIds = 6;
/// From this version on clients know TRANSACTION_ABORTABLE (KIP-890).
constexpr std::int16_t kFirstCommitVersionWithAbortable = 4;
/// From this version on, the commit implicitly adds the group to the transaction (KIP-890).
constexpr std::int16_t kFirstCommitVersionThatAdds = 5;

/// A request reduced to its valid partitions, and a response with the errors of the others.
struct Sorted {
    OffsetCommitRequest known;
    OffsetCommitResponse response;
};

Sorted sort_out(const Request& request, const OffsetCommitRequest& body, bool is_by_id) {
    const node::MetadataSnapshot& view = *request.core->view;
    Sorted sorted;
    sorted.known.group_id = body.group_id;
    sorted.known.generation_id_or_member_epoch = body.generation_id_or_member_epoch;
    sorted.known.member_id = body.member_id;
    sorted.known.group_instance_id = body.group_instance_id;
    sorted.known.retention_time_ms = body.retention_time_ms;
    for (const OffsetCommitRequest::OffsetCommitRequestTopic& asked : body.topics) {
        const NamedTopic named = is_by_id ? find_topic(request, view, asked.topic_id)
                                          : find_topic(request, view, asked.name);
        OffsetCommitResponse::OffsetCommitResponseTopic& answer =
            sorted.response.topics.emplace_back();
        answer.name = asked.name;
        answer.topic_id = asked.topic_id;
        OffsetCommitRequest::OffsetCommitRequestTopic known;
        for (const auto& partition : asked.partitions) {
            const ErrorCode error = named.error_of(partition.partition_index);
            answer.partitions.push_back(
                {.partition_index = partition.partition_index, .error_code = error});
            if (error == ErrorCode::kNone) known.partitions.push_back(partition);
        }
        if (known.partitions.empty()) continue;
        known.name = named.topic->topic->name;
        known.topic_id = named.topic->topic->id;
        sorted.known.topics.push_back(std::move(known));
    }
    return sorted;
}

/// Copies the coordinator's results, in order, to the partitions that have no error yet.
void merge(OffsetCommitResponse& response, const OffsetCommitResponse& from_group) {
    std::vector<ErrorCode> codes;
    for (const auto& topic : from_group.topics) {
        for (const auto& partition : topic.partitions) codes.push_back(partition.error_code);
    }
    std::size_t next = 0;
    for (auto& topic : response.topics) {
        for (auto& partition : topic.partitions) {
            if (partition.error_code != ErrorCode::kNone) continue;
            DLOG_ASSERT(next < codes.size(), next, codes.size());
            partition.error_code = codes[next++];
        }
    }
    DLOG_ASSERT(next == codes.size(), next, codes.size());
}

/// Sets `code` on the partitions that have no error yet, or on all if `is_for_all`.
void reject_commit(OffsetCommitResponse& response, ErrorCode code, bool is_for_all = false) {
    for (auto& topic : response.topics) {
        for (auto& partition : topic.partitions) {
            if (is_for_all || partition.error_code == ErrorCode::kNone) partition.error_code = code;
        }
    }
}

}  // namespace

port::Task<Response> handle_offset_commit(Request request) {
    const auto body = decode_request<OffsetCommitRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    Sorted sorted = sort_out(request, *body, request.version >= kFirstCommitVersionWithIds);
    if (!may_use_group(request, body->group_id)) {
        reject_commit(sorted.response, ErrorCode::kGroupAuthorizationFailed, true);
        co_return respond(request, sorted.response);
    }
    // A request without topics only checks membership, so it also goes to the coordinator.
    if (!sorted.known.topics.empty() || body->topics.empty()) {
        const coordinators::GroupResult reply = co_await route_member_request(
            request, body->group_id,
            coordination::Commit{.request = sorted.known, .version = request.version});
        if (reply) {
            merge(sorted.response, std::get<OffsetCommitResponse>(reply->message));
        } else {
            reject_commit(sorted.response, reply.error());
        }
    }
    co_return respond(request, sorted.response);
}

namespace {

using protocol::TxnOffsetCommitRequest;
using protocol::TxnOffsetCommitResponse;

OffsetCommitRequest without_transaction(const TxnOffsetCommitRequest& body) {
    OffsetCommitRequest commit;
    commit.group_id = body.group_id;
    commit.generation_id_or_member_epoch = body.generation_id_or_member_epoch;
    commit.member_id = body.member_id;
    commit.group_instance_id = body.group_instance_id;
    for (const auto& topic : body.topics) {
        auto& copy = commit.topics.emplace_back();
        copy.name = topic.name;
        copy.topic_id = topic.topic_id;
        for (const auto& partition : topic.partitions) {
            copy.partitions.push_back({.partition_index = partition.partition_index,
                                       .committed_offset = partition.committed_offset,
                                       .committed_leader_epoch = partition.committed_leader_epoch,
                                       .committed_metadata = partition.committed_metadata});
        }
    }
    return commit;
}

ErrorCode transactional(ErrorCode code, std::int16_t version) {
    // Transactional clients do not support member epochs.
    if (code == ErrorCode::kStaleMemberEpoch) return ErrorCode::kIllegalGeneration;
    if (code == ErrorCode::kTransactionAbortable && version < kFirstCommitVersionWithAbortable) {
        return ErrorCode::kInvalidTxnState;
    }
    // The oldest clients do not handle COORDINATOR_LOAD_IN_PROGRESS either (KAFKA-7296).
    const bool is_unknown = code == ErrorCode::kCoordinatorLoadInProgress && version < 2;
    return is_unknown ? ErrorCode::kCoordinatorNotAvailable : code;
}

TxnOffsetCommitResponse transactional(OffsetCommitResponse response, std::int16_t version) {
    TxnOffsetCommitResponse answer;
    for (auto& topic : response.topics) {
        auto& copy = answer.topics.emplace_back();
        copy.name = std::move(topic.name);
        copy.topic_id = topic.topic_id;
        for (const auto& partition : topic.partitions) {
            copy.partitions.push_back({.partition_index = partition.partition_index,
                                       .error_code = transactional(partition.error_code, version)});
        }
    }
    return answer;
}

}  // namespace

port::Task<Response> handle_txn_offset_commit(Request request) {
    const auto body = decode_request<TxnOffsetCommitRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    const OffsetCommitRequest commit = without_transaction(*body);
    Sorted sorted = sort_out(request, commit, request.version >= kFirstTransactionalVersionWithIds);
    if (!may_use_transactional_id(request, body->transactional_id)) {
        reject_commit(sorted.response, ErrorCode::kTransactionalIdAuthorizationFailed, true);
    } else if (!may_use_group(request, body->group_id)) {
        reject_commit(sorted.response, ErrorCode::kGroupAuthorizationFailed, true);
    } else if (!co_await admit_group_write(&request, body->group_id, &sorted.known)) {
        reject_commit(sorted.response, ErrorCode::kPolicyViolation);
    } else if (!sorted.known.topics.empty()) {
        const coordinators::GroupResult reply = co_await coordinators::commit_in_transaction(
            request.core, {.transactional_id = body->transactional_id,
                           .producer = {.id = ProducerId(body->producer_id),
                                        .epoch = ProducerEpoch(body->producer_epoch)},
                           .request = &sorted.known,
                           .may_add = request.version >= kFirstCommitVersionThatAdds});
        if (reply) {
            merge(sorted.response, std::get<OffsetCommitResponse>(reply->message));
        } else {
            reject_commit(sorted.response, reply.error());
        }
    }
    TxnOffsetCommitResponse response = transactional(std::move(sorted.response), request.version);
    co_return respond(request, response);
}

}  // namespace dlog::kafka
