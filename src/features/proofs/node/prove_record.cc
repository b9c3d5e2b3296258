/// ProveRecord returns a receipt (inclusion proof) for one record of a verified topic. ProveLeaves
/// returns the leaf hashes of many records.
#include "protocol/messages/prove_record.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/system_topics.h"
#include "kafka/authorization.h"
#include "kafka/compute_pool.h"
#include "kafka/forwarding.h"
#include "kafka/handlers/respond.h"
#include "kafka/partition_leaders.h"
#include "merkle/hashing.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "proofs/node/handlers.h"
#include "proofs/node/ledger/leaf_blocks.h"
#include "proofs/node/ledger/ledgers.h"
#include "proofs/node/ledger/receipts.h"
#include "protocol/messages/prove_leaves.h"
#include "replicas/partition_owner.h"

namespace dlog::kafka {

namespace {

using protocol::ErrorCode;
using protocol::ProveLeavesRequest;
using protocol::ProveLeavesResponse;
using protocol::ProveRecordRequest;
using protocol::ProveRecordResponse;

Instant deadline_of(const node::Core& owner, std::int32_t timeout_ms) {
    const Duration patience = std::min(milliseconds(std::max(timeout_ms, 0)), kRequestTimeoutMax);
    return owner.ports.clock.now() + patience;
}

/// Runs on the partition's core. If there is no Merkle tree, sets the error in `answer` and returns
/// nullptr.
template <class ResponseType>
port::Task<ledger::LedgerPtr> find_ledger(node::Core* owner, TopicId topic, PartitionId partition,
                                          ResponseType* answer) {
    if (const auto log = co_await find_latest(*owner, topic, partition); !log) {
        answer->error_code = log.error();
        co_return nullptr;
    }
    ledger::LedgerPtr ledger = owner->part<ledger::Ledgers>().find(topic, partition);
    if (ledger == nullptr) {
        answer->error_code = ErrorCode::kInvalidRequest;
        answer->error_message =
            "The topic is not verified: it was not created with verification=true.";
    }
    co_return ledger;
}

/// Runs on the partition's core.
port::Task<ProveRecordResponse> prove(node::Core& owner, TopicId topic, ProveRecordRequest asked,
                                      const access::Caller* caller,
                                      ledger::Result<std::string>* receipt) {
    ProveRecordResponse answer;
    const ledger::LedgerPtr ledger =
        co_await find_ledger(&owner, topic, PartitionId(asked.partition), &answer);
    if (ledger == nullptr) co_return answer;
    *receipt = co_await ledger::make_receipt(owner, ledger, Offset{asked.offset},
                                             deadline_of(owner, asked.timeout_ms),
                                             offload_for(owner, *caller));
    if (!*receipt) {
        answer.error_code = ErrorCode::kInvalidRequest;
        answer.error_message = receipt->error();
    }
    co_return answer;
}

/// The metadata log is not a topic, so the controller proves its records.
port::Task<Response> prove_metadata(Request request, ProveRecordRequest asked) {
    node::Core& core = *request.core;
    ProveRecordResponse response;
    ledger::Result<std::string> receipt;  // The response points into it.
    if (!may_use_topic(request, asked.topic)) {
        response.error_code = ErrorCode::kTopicAuthorizationFailed;
    } else if (asked.partition != 0 || asked.offset < 0) {
        response.error_code = ErrorCode::kUnknownTopicOrPartition;
    } else {
        response =
            co_await node::on(&core, &core.other(node::kControllerCore), [&](node::Core& there) {
                return prove(there, replicas::kMetadataGroup.topic, asked, request.caller,
                             &receipt);
            });
        if (response.error_code == ErrorCode::kNotLeaderOrFollower) {
            if (auto answer = co_await forward_to_controller(&request))
                co_return *std::move(answer);
        }
        if (receipt) response.receipt = as_bytes(*receipt);
    }
    co_return respond(request, response);
}

/// Holds the bytes that a response to ProveLeaves points into.
struct LeavesFound {
    ledger::Result<ledger::LeafBlock> block;
    std::string keys;
    std::string growth;
};

/// Runs on the partition's core.
port::Task<ProveLeavesResponse> find_leaves(node::Core& owner, TopicId topic,
                                            ProveLeavesRequest asked, LeavesFound* found) {
    ProveLeavesResponse answer;
    const ledger::LedgerPtr ledger =
        co_await find_ledger(&owner, topic, PartitionId(asked.partition), &answer);
    if (ledger == nullptr) co_return answer;
    const ledger::BlockWanted wanted{.index = static_cast<std::uint64_t>(asked.offset),
                                     .known_size = static_cast<std::uint64_t>(asked.known_size)};
    found->block = co_await ledger::find_leaf_block(owner, ledger, wanted,
                                                    deadline_of(owner, asked.timeout_ms));
    if (!found->block) {
        answer.error_code = ErrorCode::kInvalidRequest;
        answer.error_message = found->block.error();
        co_return answer;
    }
    const ledger::LeafBlock& block = *found->block;
    found->keys = block.signed_head->chain->text();
    found->growth = block.growth.to_text();
    answer.keys = as_bytes(found->keys);
    answer.growth = as_bytes(found->growth);
    answer.first_offset = static_cast<std::int64_t>(block.first);
    answer.hashes = block.proven.leaves.view();
    answer.proof = merkle::bytes_of(block.proven.proof);
    co_return answer;
}

}  // namespace

port::Task<Response> handle_prove_leaves(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ProveLeavesRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    ProveLeavesResponse response;
    const NamedTopic named = find_topic(request, *core.view, body->topic);
    response.error_code = named.error_of(body->partition);
    if (response.error_code == ErrorCode::kNone && (body->offset < 0 || body->known_size < 0)) {
        response.error_code = ErrorCode::kOffsetOutOfRange;
    }
    LeavesFound found;
    if (response.error_code == ErrorCode::kNone) {
        node::Core& owner = core.other(named.topic->owner(body->partition));
        const TopicId topic = named.topic->topic->id;
        const bool is_encrypted = named.topic->config.encrypts_values;
        response = co_await node::on(&core, &owner, [&](node::Core& there) {
            return find_leaves(there, topic, *body, &found);
        });
        response.is_encrypted = is_encrypted;
    }
    co_return respond(request, response);
}

port::Task<Response> handle_prove_record(Request request) {
    node::Core& core = *request.core;
    const auto body = decode_request<ProveRecordRequest>(request);
    if (!body) co_return undecodable(request, body.error());
    if (body->topic == kMetadataTopicName) {
        co_return co_await prove_metadata(std::move(request), *body);
    }
    ProveRecordResponse response;
    const NamedTopic named = find_topic(request, *core.view, body->topic);
    response.error_code = named.error_of(body->partition);
    if (response.error_code == ErrorCode::kNone && body->offset < 0) {
        response.error_code = ErrorCode::kOffsetOutOfRange;
    }
    ledger::Result<std::string> receipt;  // The response points into it.
    if (response.error_code == ErrorCode::kNone) {
        node::Core& owner = core.other(named.topic->owner(body->partition));
        const TopicId topic = named.topic->topic->id;
        response = co_await node::on(&core, &owner, [&](node::Core& there) {
            return prove(there, topic, *body, request.caller, &receipt);
        });
        if (receipt) response.receipt = as_bytes(*receipt);
    }
    co_return respond(request, response);
}

}  // namespace dlog::kafka
