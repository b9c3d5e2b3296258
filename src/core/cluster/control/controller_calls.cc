#include "control/controller_calls.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/log.h"
#include "base/system_topics.h"
#include "control/controller.h"
#include "control/messages/node_calls.h"
#include "control/remote_append.h"
#include "control/replica_fetch.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "protocol/frame.h"
#include "protocol/messages/create_topics.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using metadata::Rejection;
using peers::CallError;
using port::Task;
using protocol::ErrorCode;
using replicas::decode_body;
using replicas::encode_body;

namespace {

/// How long a client request waits for a responsive controller.
constexpr Duration kClientPatience = seconds(10);
/// The delay before a starting node logs that it is waiting for a controller.
constexpr Duration kBeforeFirstWord = seconds(3);
constexpr Duration kBetweenWords = seconds(30);
/// How long this node waits to replay a change that the controller has committed.
constexpr Duration kFoldPatience = seconds(5);

constexpr std::int16_t kCreateTopicsVersion = 7;

node::Core* controller_core(node::Core* core) {
    return &core->other(node::kControllerCore);
}

Task<std::optional<NodeId>> find_controller(node::Core* core, Instant deadline) {
    return node::on(core, controller_core(core), [deadline](node::Core& there) {
        return there.shared.controller->find_leader(deadline);
    });
}

/// Waits until this node's cores have the metadata up to `end`. Returns false on timeout.
Task<bool> learn(node::Core* core, Offset end) {
    return node::on(core, controller_core(core), [end](node::Core& there) {
        return there.shared.controller->await_replay(end, there.ports.clock.now() + kFoldPatience);
    });
}

/// The outcome of an RPC to the controller: this node is the controller, a response arrived, or
/// neither happened by the deadline.
struct CallAttempt {
    bool is_here = false;
    std::optional<Buffer> answer;
};

Task<CallAttempt> call_until_deadline(node::Core* core, std::uint16_t kind, Buffer body,
                                      Instant deadline, bool is_repeatable = false) {
    port::Clock& clock = core->ports.clock;
    peers::Links& links = core->shared.cluster->at(core->id()).links();
    while (!core->stopping.is_raised()) {
        const auto controller = co_await find_controller(core, deadline);
        if (!controller) break;
        if (*controller == core->config.node_id) co_return CallAttempt{.is_here = true};
        auto answer = co_await links.call(*controller, kind, body, deadline);
        if (answer) co_return CallAttempt{.answer = *std::move(answer)};
        // The request may have been executed, so only the client can decide to retry.
        if (answer.error() == CallError::kLost && !is_repeatable) break;
        if (answer.error() == CallError::kTimedOut || clock.now() >= deadline) break;
        (void)co_await core->stopping.pause_for(clock, kElectionRetryPause);
    }
    co_return CallAttempt{};
}

}  // namespace

Task<bool> is_controller(node::Core& core) {
    return node::on(&core, controller_core(&core), [](node::Core& there) {
        return there.shared.controller->leader() == there.config.node_id;
    });
}

Task<Offset> replayed_offset(node::Core& core) {
    return node::on(&core, controller_core(&core),
                    [](node::Core& there) { return there.shared.controller->folded(); });
}

Task<std::optional<Buffer>> forward_request(node::Core& core, ClientCall call, bool* is_learned,
                                            bool is_repeatable) {
    const Instant deadline = core.ports.clock.now() + kClientPatience;
    const CallAttempt asked = co_await call_until_deadline(
        &core, replicas::kClientCall, encode_body(std::move(call)), deadline, is_repeatable);
    const auto answer = asked.answer ? decode_body<ClientCallReply>(asked.answer->view())
                                     : std::optional<ClientCallReply>();
    if (!answer) co_return std::nullopt;
    const bool is_known = co_await learn(&core, Offset(answer->offset));
    if (is_learned != nullptr) *is_learned = is_known;
    co_return asked.answer->slice_of(answer->frame);
}

namespace {

protocol::CreateTopicsRequest creation_request(const metadata::CreateTopics& creation) {
    protocol::CreateTopicsRequest request;
    for (const metadata::NewTopic& topic : creation.topics) {
        auto& asked = request.topics.emplace_back();
        asked.name = topic.name;
        asked.num_partitions = topic.partition_count;
        asked.replication_factor = topic.replication_factor;
        for (const auto& [name, value] : topic.configs) {
            asked.configs.push_back({.name = name, .value = value});
        }
    }
    return request;
}

metadata::CreateTopicsReply creation_reply(const metadata::CreateTopics& creation, ByteView frame) {
    metadata::CreateTopicsReply reply;
    protocol::Reader reader(frame);
    std::int32_t length = 0;
    reader.read(length);
    const auto header = protocol::decode_response_header(reader, protocol::ApiKey::kCreateTopics,
                                                         kCreateTopicsVersion);
    auto response =
        protocol::decode_body<protocol::CreateTopicsResponse>(reader, kCreateTopicsVersion);
    const bool is_whole = header && response && response->topics.size() == creation.topics.size();
    for (std::size_t i = 0; i < creation.topics.size(); ++i) {
        const std::string& name = creation.topics[i].name;
        if (!is_whole) {
            reply.emplace_back(
                name, std::unexpected(Rejection{ErrorCode::kUnknownServerError,
                                                "Cannot decode the controller's response."}));
            continue;
        }
        auto& topic = response->topics[i];
        if (topic.error_code == ErrorCode::kNone) {
            reply.emplace_back(name, metadata::CreatedTopic{.name = name, .id = topic.topic_id});
        } else {
            reply.emplace_back(name, std::unexpected(Rejection{topic.error_code,
                                                               topic.error_message.value_or("")}));
        }
    }
    return reply;
}

}  // namespace

namespace {

Task<std::optional<Buffer>> forward_creation(node::Core& core, metadata::CreateTopics request,
                                             bool* is_learned = nullptr) {
    protocol::Writer writer;
    const auto encoded = creation_request(request).encode(writer, kCreateTopicsVersion);
    DLOG_ASSERT(encoded.has_value());
    ClientCall call;
    call.api_key = static_cast<std::int16_t>(protocol::ApiKey::kCreateTopics);
    call.api_version = kCreateTopicsVersion;
    call.client_id = "dlog";
    call.body = writer.view();
    // The client's privileges were already checked on this node.
    call.is_for_node = true;
    co_return co_await forward_request(core, std::move(call), is_learned);
}

}  // namespace

Task<metadata::CreateTopicsReply> make_topics(node::Core& core, metadata::CreateTopics request) {
    if (core.shared.cluster == nullptr) co_return co_await change(core, std::move(request));
    const std::optional<Buffer> frame = co_await forward_creation(core, request);
    if (!frame) co_return co_await change(core, std::move(request));
    co_return creation_reply(request, frame->view());
}

Task<bool> refresh_metadata(node::Core& core) {
    if (core.shared.cluster == nullptr) co_return true;
    // A request without topics changes nothing, but its response has the controller's offset.
    bool is_learned = false;
    if (co_await forward_creation(core, {}, &is_learned)) co_return is_learned;
    co_return co_await is_controller(core);
}

namespace {

Task<std::expected<metadata::ProducerIdBlock, ErrorCode>> allocate_here(
    node::Core* core, metadata::AllocateProducerIds request) {
    return node::on(core, controller_core(core), [request](node::Core& there) {
        return there.shared.controller->allocate_producer_ids(request);
    });
}

}  // namespace

Task<bool> ensure_topic(node::Core& core, metadata::NewTopic topic) {
    DLOG_ASSERT(!topic.name.starts_with('_') || is_system_topic(topic.name), topic.name);
    if (core.view->find(topic.name) != nullptr) co_return true;
    const auto reply = co_await make_topics(core, {.topics = {topic}});
    const auto& outcome = reply.at(0).second;
    if (outcome || outcome.error().code == ErrorCode::kTopicAlreadyExists) co_return true;
    core.ports.log.error("cannot create an internal topic",
                         {{"topic", topic.name}, {"error", outcome.error().message}});
    co_return false;
}

Task<std::expected<metadata::ProducerIdBlock, ErrorCode>> allocate_producer_ids(node::Core& core) {
    const metadata::AllocateProducerIds request{.node = core.config.node_id,
                                                .count = core.config.producer_id_block_size};
    if (core.shared.cluster != nullptr) {
        ProducerIdsCall call;
        call.node_id = request.node.value;
        call.count = request.count;
        const Instant deadline = core.ports.clock.now() + kClientPatience;
        const CallAttempt asked = co_await call_until_deadline(&core, replicas::kProducerIdsCall,
                                                               encode_body(call), deadline);
        const auto answer = asked.answer ? decode_body<ProducerIdsReply>(asked.answer->view())
                                         : std::optional<ProducerIdsReply>();
        if (answer && answer->error_code == ErrorCode::kNone) {
            co_return metadata::ProducerIdBlock{.first = answer->first, .count = answer->count};
        }
        // This error code is retriable, so clients try again.
        if (!asked.is_here) co_return std::unexpected(ErrorCode::kCoordinatorLoadInProgress);
    }
    co_return co_await allocate_here(&core, request);
}

namespace {

/// Converts the controller's decision on a node's request into a ControllerReply.
Task<ControllerReply> reply_of(node::Core* core, Rejection rejection) {
    if (rejection.code != ErrorCode::kNone) co_return std::unexpected(std::move(rejection));
    co_return co_await replayed_offset(*core);
}

std::optional<ControllerReply> reply_in(const std::optional<Buffer>& answer) {
    auto reply =
        answer ? decode_body<ControllerAnswer>(answer->view()) : std::optional<ControllerAnswer>();
    if (!reply) return std::nullopt;
    if (reply->error_code == ErrorCode::kNone) return Offset(reply->offset);
    return std::unexpected(Rejection{reply->error_code, std::move(reply->message)});
}

RegistrationCall registration_call(const metadata::RegisterNode& node) {
    RegistrationCall call;
    call.node_id = node.node.value;
    call.leader_epoch = node.epoch.value;
    call.host = node.host;
    call.port = node.port;
    call.cluster_id = node.cluster_id;
    call.rack = node.rack;
    call.peer_host = node.peer_host;
    call.peer_port = node.peer_port;
    call.feature_level = node.feature_level;
    for (const metadata::NodeListener& listener : node.listeners) {
        call.listeners.push_back({.name = listener.name,
                                  .protocol = static_cast<std::int8_t>(listener.protocol),
                                  .host = listener.host,
                                  .port = listener.port});
    }
    return call;
}

metadata::RegisterNode registration_in(RegistrationCall call) {
    std::vector<metadata::NodeListener> listeners;
    for (auto& listener : call.listeners) {
        const auto protocol = protocol::security_protocol_of(listener.protocol);
        if (!protocol) continue;
        listeners.push_back({.name = std::move(listener.name),
                             .protocol = *protocol,
                             .host = std::move(listener.host),
                             .port = listener.port});
    }
    return {.node = NodeId(call.node_id),
            .epoch = LeaderEpoch(call.leader_epoch),
            .host = std::move(call.host),
            .port = call.port,
            .cluster_id = std::move(call.cluster_id),
            .rack = std::move(call.rack),
            .peer_host = std::move(call.peer_host),
            .peer_port = call.peer_port,
            .feature_level = call.feature_level,
            .listeners = std::move(listeners)};
}

MoveFinishedCall move_call(const metadata::FinishReassignment& move) {
    MoveFinishedCall call;
    call.topic_id = move.topic;
    call.partition = move.partition;
    for (const NodeId node : move.replicas) call.replicas.push_back(node.value);
    call.revision = move.revision;
    return call;
}

metadata::FinishReassignment move_in(const MoveFinishedCall& call) {
    metadata::FinishReassignment move{
        .topic = call.topic_id, .partition = call.partition, .revision = call.revision};
    for (const std::int32_t node : call.replicas) move.replicas.emplace_back(node);
    return move;
}

template <class Change>
Task<ControllerReply> change_here(node::Core* core, Change wanted) {
    co_return co_await reply_of(core, co_await change(*core, std::move(wanted)));
}

/// Returns true if the outcome is unknown. The request is then retried, which is safe even if the
/// change was committed.
bool is_open(const ControllerReply& reply) {
    return !reply && (reply.error().code == ErrorCode::kNotController ||
                      reply.error().code == ErrorCode::kRequestTimedOut);
}

/// Retries until the controller accepts or rejects the change.
template <class Change>
Task<ControllerReply> change_anywhere(node::Core* core, std::uint16_t kind, Buffer call,
                                      Change wanted) {
    port::Clock& clock = core->ports.clock;
    Instant next_word = clock.now() + kBeforeFirstWord;
    while (!core->stopping.is_raised()) {
        if (kind == replicas::kRegistrationCall && clock.now() >= next_word) {
            core->ports.log.info(
                "waiting for a controller: start the other nodes, or see `dlog cluster recover "
                "--help` if a majority is permanently lost");
            next_word = clock.now() + kBetweenWords;
        }
        std::optional<ControllerReply> reply = co_await change_here(core, wanted);
        if (core->shared.cluster != nullptr && is_open(*reply)) {
            const CallAttempt asked =
                co_await call_until_deadline(core, kind, call, clock.now() + seconds(2));
            reply = reply_in(asked.answer);
        }
        if (reply && !is_open(*reply)) co_return *std::move(reply);
        (void)co_await core->stopping.pause_for(clock, kElectionRetryPause);
    }
    co_return std::unexpected(Rejection{ErrorCode::kNotController, "This node is stopping."});
}

}  // namespace

Task<ControllerReply> register_with_controller(node::Core& core, metadata::RegisterNode node) {
    Buffer call = encode_body(registration_call(node));
    return change_anywhere(&core, replicas::kRegistrationCall, std::move(call), std::move(node));
}

Task<ControllerReply> finish_reassignment(node::Core& core, metadata::FinishReassignment move) {
    Buffer call = encode_body(move_call(move));
    return change_anywhere(&core, replicas::kMoveFinishedCall, std::move(call), std::move(move));
}

Task<void> request_transfer(node::Core& core, NodeId leader, WantedLeader wanted) {
    HandOverCall call;
    call.topic_id = wanted.group.topic;
    call.partition = wanted.group.partition.value;
    call.to = wanted.leader.value;
    // The result is ignored: the caller watches the partition's leader to see whether the transfer
    // happened.
    (void)co_await core.shared.cluster->at(core.id()).links().call(
        leader, replicas::kHandOverCall, encode_body(call), core.ports.clock.now() + seconds(1));
}

namespace {

using CallResult = std::expected<Buffer, CallError>;

Buffer answer_of(ControllerReply reply) {
    ControllerAnswer answer;
    if (reply) {
        answer.offset = reply->value;
    } else {
        answer.error_code = reply.error().code;
        answer.message = std::move(reply.error().message);
    }
    return encode_body(std::move(answer));
}

Task<CallResult> answer_producer_ids(node::Core* core, ProducerIdsCall call) {
    const auto block = co_await allocate_here(
        core, {.node = NodeId(call.node_id), .count = std::max(call.count, 1)});
    ProducerIdsReply answer;
    if (block) {
        answer.first = block->first;
        answer.count = block->count;
    } else {
        answer.error_code = block.error();
    }
    co_return encode_body(answer);
}

}  // namespace

Task<CallResult> answer_node_call(node::Core& core, std::uint16_t kind, Buffer body) {
    const port::Gate::Hold hold = core.work.enter();
    if (kind == replicas::kAppendCall)
        co_return co_await answer_append_call(&core, std::move(body));
    if (kind == replicas::kRecordsCall) {
        co_return co_await answer_records_call(core, std::move(body));
    }
    if (kind == replicas::kHandOverCall) {
        const auto call = decode_body<HandOverCall>(body.view());
        const bool is_valid = call && call->partition >= 0 && call->to >= 0;
        if (!is_valid || core.stopping.is_raised()) co_return std::unexpected(CallError::kRefused);
        (void)co_await hand_over_here(
            core, {.group = {.topic = call->topic_id, .partition = PartitionId(call->partition)},
                   .leader = NodeId(call->to)});
        co_return Buffer();
    }
    if (!co_await is_controller(core) || core.stopping.is_raised()) {
        co_return std::unexpected(CallError::kRefused);
    }
    if (kind == replicas::kProducerIdsCall) {
        const auto call = decode_body<ProducerIdsCall>(body.view());
        if (call) co_return co_await answer_producer_ids(&core, *call);
    } else if (kind == replicas::kRegistrationCall) {
        auto call = decode_body<RegistrationCall>(body.view());
        if (call) {
            co_return answer_of(co_await change_here(&core, registration_in(*std::move(call))));
        }
    } else if (kind == replicas::kMoveFinishedCall) {
        const auto call = decode_body<MoveFinishedCall>(body.view());
        if (call) {
            co_return answer_of(co_await change_here(&core, move_in(*call)));
        }
    } else {
        co_return std::unexpected(CallError::kUnknownKind);
    }
    co_return std::unexpected(CallError::kRefused);
}

}  // namespace dlog::control
