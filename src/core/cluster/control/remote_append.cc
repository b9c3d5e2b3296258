#include "control/remote_append.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "control/messages/node_calls.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/errors.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "record/validate.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::control {

using peers::CallError;
using port::Task;
using protocol::ErrorCode;

namespace {

/// The maximum timeout accepted in an append RPC.
constexpr Duration kWaitMax = seconds(60);

/// Runs on the core that owns the partition.
Task<ErrorCode> append_to_own(node::Core& owner, AppendCall call, Buffer batch, Instant deadline) {
    const auto log = owner.shard.find(call.topic_id, PartitionId(call.partition));
    if (log == nullptr) co_return owner.missing_error(call.topic_id);
    if (!log->leadership().accepts_appends) co_return ErrorCode::kNotLeaderOrFollower;
    const auto checked = record::validate_for_produce(batch.view(), {}, owner.scratch.decompressor);
    if (!checked) co_return node::error_code_of(checked.error());
    const auto admitted = log->append(std::move(batch), owner.shard.wall_now());
    if (!admitted) co_return node::error_code_of(admitted.error());
    const auto committed = co_await log->committed(*admitted, deadline);
    co_return committed ? ErrorCode::kNone : node::error_code_of(committed.error());
}

/// Copies `call.batch`, because it may be freed in the meantime and because the log writes offsets
/// into the batch.
Task<ErrorCode> append_here(node::Core* core, AppendCall call, Instant deadline) {
    const CoreId owner = replicas::owner_of(call.topic_id, PartitionId(call.partition),
                                            core->ports.spawn.core_count());
    Buffer batch = Buffer::copy_of(call.batch);
    co_return co_await node::on(core, &core->other(owner), [&](node::Core& there) {
        return append_to_own(there, call, std::move(batch), deadline);
    });
}

Task<std::optional<NodeId>> find_leader(node::Core* core, TopicId topic, PartitionId partition) {
    return node::on(core, &core->other(node::kControllerCore), [=](node::Core& there) {
        const replicas::Lead* const lead =
            there.shared.cluster->leaders().find({.topic = topic, .partition = partition});
        return lead == nullptr ? std::optional<NodeId>() : lead->leader;
    });
}

/// Appends through an RPC to the remote leader.
Task<ErrorCode> append_there(node::Core* core, NodeId leader, AppendCall call, Instant deadline) {
    peers::Links& links = core->shared.cluster->at(core->id()).links();
    const auto answer = co_await links.call(leader, replicas::kAppendCall,
                                            replicas::encode_body(std::move(call)), deadline);
    if (!answer) {
        const bool is_open =
            answer.error() == CallError::kLost || answer.error() == CallError::kTimedOut;
        co_return is_open ? ErrorCode::kRequestTimedOut : ErrorCode::kNotLeaderOrFollower;
    }
    const auto told = replicas::decode_body<AppendCallReply>(answer->view());
    co_return told ? told->error_code : ErrorCode::kUnknownServerError;
}

/// Returns true if the batch was not written and a retry may succeed.
bool is_passing(ErrorCode code) {
    return code == ErrorCode::kNotLeaderOrFollower || code == ErrorCode::kLeaderNotAvailable ||
           code == ErrorCode::kKafkaStorageError;
}

}  // namespace

Task<ErrorCode> append_anywhere(node::Core* core, TopicId topic, PartitionId partition,
                                Buffer batch, Instant deadline) {
    port::Clock& clock = core->ports.clock;
    while (true) {
        AppendCall call;
        call.topic_id = topic;
        call.partition = partition.value;
        call.batch = batch.view();
        call.wait_ms = static_cast<std::int32_t>((deadline - clock.now()).ms());
        std::optional<NodeId> leader = core->config.node_id;
        if (core->shared.cluster != nullptr) {
            leader = co_await find_leader(core, topic, partition);
        }
        ErrorCode code = ErrorCode::kLeaderNotAvailable;
        if (leader == core->config.node_id) {
            code = co_await append_here(core, std::move(call), deadline);
        } else if (leader) {
            code = co_await append_there(core, *leader, std::move(call), deadline);
        }
        if (!is_passing(code) || core->stopping.is_raised()) co_return code;
        if (clock.now() + kElectionRetryPause >= deadline) co_return code;
        (void)co_await core->stopping.pause_for(clock, kElectionRetryPause);
    }
}

Task<std::expected<Buffer, CallError>> answer_append_call(node::Core* core, Buffer body) {
    auto call = replicas::decode_body<AppendCall>(body.view());
    const bool is_valid = call && call->partition >= 0 && call->wait_ms >= 0;
    if (!is_valid || core->stopping.is_raised()) co_return std::unexpected(CallError::kRefused);
    const Instant deadline =
        core->ports.clock.now() + std::min(milliseconds(call->wait_ms), kWaitMax);
    AppendCallReply answer;
    answer.error_code = co_await append_here(core, *std::move(call), deadline);
    co_return replicas::encode_body(answer);
}

}  // namespace dlog::control
