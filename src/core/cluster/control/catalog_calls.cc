// A request takes the same path on every node: it is encoded, and `decide_catalog_call` handles it
// on the controller's node, which may be this one.

#include "control/catalog_calls.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "control/controller.h"
#include "control/messages/catalog_calls.h"
#include "metadata/catalog/access_changes.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "partition/commit_times.h"
#include "port/entropy.h"
#include "replicas/call_body.h"
#include "replicas/call_kinds.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using metadata::Rejection;
using port::Task;
using protocol::ErrorCode;

namespace {

/// Longer than the controller's commit timeout. An RPC fails sooner if its node is reported down.
constexpr Duration kCatalogCallTimeout = seconds(7);

using CatalogCall = std::variant<CreateHiddenCall, PrepareCall, FinishCall, PurgeCall,
                                 LowerStartsCall, CatchUpCall>;

/// Sets the fields that CreateHiddenCall and PrepareCall share.
template <class Call, class Request>
Call authored_call(const node::Core& core, const Request& request) {
    Call call;
    call.user = request.author.user;
    call.may_add_others = request.author.may_add_others;
    call.is_super = request.author.is_super;
    call.validate_only = request.validate_only;
    call.node_id = core.config.node_id.value;
    call.node_epoch = core.shared.dir.meta.epoch.value;
    return call;
}

template <class Call>
metadata::Author author_in(const Call& call) {
    return {.user = call.user, .may_add_others = call.may_add_others, .is_super = call.is_super};
}

template <class Call>
metadata::NodeProcess process_in(const Call& call) {
    return {NodeId(call.node_id), LeaderEpoch(call.node_epoch)};
}

CatalogReply catalog_reply(Rejection rejection) {
    CatalogReply reply;
    reply.error_code = rejection.code;
    reply.message = std::move(rejection.message);
    return reply;
}

Task<CatalogReply> run_catalog_call(Controller* controller, CreateHiddenCall call) {
    metadata::CreateHidden request{.topics = {},
                                   .author = author_in(call),
                                   .validate_only = call.validate_only,
                                   .creator = process_in(call)};
    for (auto& called : call.topics) {
        metadata::NewTopic topic{.name = std::move(called.name),
                                 .partition_count = called.partition_count,
                                 .replication_factor = called.replication_factor};
        for (auto& config : called.configs) {
            topic.configs.emplace_back(std::move(config.name), std::move(config.value));
        }
        request.topics.push_back({called.topic_id, std::move(topic)});
    }
    co_return catalog_reply(co_await controller->change(std::move(request)));
}

Task<CatalogReply> run_catalog_call(Controller* controller, PrepareCall call) {
    auto access = metadata::decode_access(call.access);
    if (!access) {
        co_return catalog_reply({ErrorCode::kInvalidRequest, "An access change is corrupt."});
    }
    metadata::Prepare request{.id = call.change_id,
                              .topics = {},
                              .access = *std::move(access),
                              .author = author_in(call),
                              .committer = {.process = process_in(call),
                                            .transactional_id = call.transactional_id,
                                            .producer_id = call.producer_id,
                                            .producer_epoch = call.producer_epoch},
                              .validate_only = call.validate_only};
    for (auto& called : call.topics) {
        metadata::TopicChange change{
            .id = called.topic_id,
            .expected_version = called.expected_version,
            .visibility = static_cast<metadata::Visibility>(called.visibility),
            .name = std::move(called.name),
            .owner = std::move(called.owner)};
        for (const std::int64_t start : called.start_offsets) {
            change.start_offsets.emplace_back(start);
        }
        for (auto& setting : called.settings) {
            change.settings.push_back({std::move(setting.name),
                                       static_cast<metadata::ConfigOperation>(setting.operation),
                                       std::move(setting.value)});
        }
        request.topics.push_back(std::move(change));
    }
    const metadata::PrepareReply prepared = co_await controller->change(std::move(request));
    if (!prepared) co_return catalog_reply(prepared.error());
    CatalogReply reply;
    reply.time = prepared->value;
    co_return reply;
}

Task<CatalogReply> run_catalog_call(Controller* controller, FinishCall call) {
    if (!is_hybrid_time(call.time)) {
        co_return catalog_reply({ErrorCode::kInvalidRequest, "The commit timestamp is invalid."});
    }
    const metadata::FinishReply finished = co_await controller->change(metadata::Finish{
        .id = call.change_id, .commits = call.commits, .time = HybridTime(call.time)});
    if (!finished) co_return catalog_reply(finished.error());
    CatalogReply reply;
    reply.time = finished->time.value;
    reply.is_committed = finished->is_committed;
    co_return reply;
}

Task<CatalogReply> run_catalog_call(Controller* controller, PurgeCall call) {
    metadata::Purge request{.topics = std::move(call.topics)};
    for (const auto& history : call.histories) {
        request.histories.emplace_back(history.topic_id, history.first_version);
    }
    co_return catalog_reply(co_await controller->change(std::move(request)));
}

Task<CatalogReply> run_catalog_call(Controller* controller, LowerStartsCall call) {
    metadata::LowerStarts request{call.topic_id, call.expected_version};
    for (const auto& one : call.log_ends) {
        request.log_ends.emplace_back(PartitionId(one.partition), Offset(one.end));
    }
    co_return catalog_reply(co_await controller->change(std::move(request)));
}

Task<CatalogReply> run_catalog_call(Controller* /*controller*/, CatchUpCall /*call*/) {
    co_return CatalogReply();
}

/// Returns true once the changes up to `time` are committed, and no controller can stamp another.
Task<bool> advance_metadata_log(node::Core* core, std::int64_t time) {
    const auto log = core->shard.find(replicas::kMetadataGroup.topic, PartitionId(0));
    if (log == nullptr || !is_hybrid_time(time)) co_return false;
    const Instant deadline = core->ports.clock.now() + seconds(1);
    co_return (co_await log->commit_times().advance_to(HybridTime(time), deadline)).has_value();
}

bool is_retriable(const CatalogReply& reply) {
    return reply.error_code == ErrorCode::kNotController ||
           reply.error_code == ErrorCode::kRequestTimedOut;
}

/// Runs on the controller core. Returns nullopt if the request cannot be decoded.
Task<std::optional<CatalogReply>> decide_catalog_call(node::Core* core, ByteView request) {
    auto call = protocol::read_record<CatalogCall>(request);
    if (!call) co_return std::nullopt;
    if (const auto* const catch_up = std::get_if<CatchUpCall>(&*call);
        catch_up != nullptr && catch_up->time != 0) {
        if (!co_await advance_metadata_log(core, catch_up->time)) {
            co_return catalog_reply({ErrorCode::kRequestTimedOut, {}});
        }
    }
    Controller* const controller = core->shared.controller;
    CatalogReply reply = co_await std::visit(
        [controller](auto& known) { return run_catalog_call(controller, std::move(known)); },
        *call);
    if (is_retriable(reply)) co_return reply;
    // A deposed controller commits nothing, but could still respond from its outdated state.
    const auto end = controller->read_index();
    if (!end) co_return catalog_reply(end.error());
    reply.offset = end->value;
    co_return reply;
}

/// Runs on the controller core.
Task<CatalogReply> call_until_decided(node::Core* core, ByteView request, Instant deadline) {
    Controller& controller = *core->shared.controller;
    port::Clock& clock = core->ports.clock;
    port::Retry retry = core->retry(kQuickRetryPause);
    do {
        const std::optional<NodeId> leader = controller.leader();
        std::optional<CatalogReply> reply;
        if (leader == core->config.node_id) {
            reply = co_await decide_catalog_call(core, request);
        } else if (leader && core->shared.cluster != nullptr) {
            const auto body = co_await core->shared.cluster->at(core->id())
                                  .links()
                                  .call(*leader, replicas::kCatalogCall, Buffer::copy_of(request),
                                        std::min(deadline, clock.now() + kCatalogCallTimeout));
            if (body) reply = replicas::decode_body<CatalogReply>(body->view());
        }
        if (!reply || is_retriable(*reply)) continue;
        const Offset end(reply->offset);
        if (co_await controller.await_replay(end, std::min(deadline, clock.now() + seconds(1))))
            co_return *std::move(reply);
    } while (co_await retry.pause_unless_past(deadline));
    co_return catalog_reply(
        {ErrorCode::kRequestTimedOut,
         "The controller did not respond in time; the change may still commit."});
}

template <class Call>
Task<CatalogReply> call_controller(node::Core* home, Call call, Instant deadline) {
    const port::Gate::Hold hold = home->work.enter();
    const Buffer request = replicas::encode_body(std::move(call));
    co_return co_await node::on(home, &home->other(node::kControllerCore),
                                [bytes = request.view(), deadline](node::Core& there) {
                                    return call_until_decided(&there, bytes, deadline);
                                });
}

Rejection rejection_in(CatalogReply reply) {
    return {reply.error_code, std::move(reply.message)};
}

}  // namespace

TopicId random_id(node::Core& core) {
    TopicId id;
    // Id 0 means "no topic", and id 1 is reserved for the metadata log.
    while (id.high == 0) id = TopicId{core.ports.entropy.next(), core.ports.entropy.next()};
    return id;
}

Task<Rejection> create_hidden(node::Core* home, metadata::CreateHidden request, Instant deadline) {
    auto call = authored_call<CreateHiddenCall>(*home, request);
    for (auto& [id, topic] : request.topics) {
        DLOG_ASSERT(topic.assignments.empty(), topic.name);
        auto& called = call.topics.emplace_back();
        called.topic_id = id;
        called.name = std::move(topic.name);
        called.partition_count = topic.partition_count;
        called.replication_factor = topic.replication_factor;
        for (auto& [name, value] : topic.configs) {
            called.configs.push_back({.name = std::move(name), .value = std::move(value)});
        }
    }
    co_return rejection_in(co_await call_controller(home, std::move(call), deadline));
}

Task<metadata::PrepareReply> prepare_change(node::Core* home, metadata::Prepare request,
                                            Instant deadline) {
    auto call = authored_call<PrepareCall>(*home, request);
    call.change_id = request.id;
    call.transactional_id = std::move(request.committer.transactional_id);
    call.producer_id = request.committer.producer_id;
    call.producer_epoch = request.committer.producer_epoch;
    call.access = metadata::encode_access(request.access);
    for (metadata::TopicChange& change : request.topics) {
        auto& called = call.topics.emplace_back();
        called.topic_id = change.id;
        called.expected_version = change.expected_version;
        called.visibility = static_cast<std::int8_t>(change.visibility);
        called.name = std::move(change.name);
        called.owner = std::move(change.owner);
        for (const Offset start : change.start_offsets) called.start_offsets.push_back(start.value);
        for (metadata::ConfigChange& setting : change.settings) {
            called.settings.push_back({.name = std::move(setting.name),
                                       .operation = static_cast<std::int8_t>(setting.operation),
                                       .value = std::move(setting.value)});
        }
    }
    CatalogReply reply = co_await call_controller(home, std::move(call), deadline);
    if (reply.error_code == ErrorCode::kNone) co_return HybridTime(reply.time);
    co_return std::unexpected(rejection_in(std::move(reply)));
}

Task<metadata::FinishReply> finish_change(node::Core* home, metadata::Finish request,
                                          Instant deadline) {
    FinishCall call;
    call.change_id = request.id;
    call.commits = request.commits;
    call.time = request.time.value;
    CatalogReply reply = co_await call_controller(home, call, deadline);
    if (reply.error_code != ErrorCode::kNone) {
        co_return std::unexpected(rejection_in(std::move(reply)));
    }
    co_return metadata::FinishedChange{request.id, reply.is_committed, HybridTime(reply.time)};
}

Task<Rejection> purge_topics(node::Core* home, metadata::Purge request, Instant deadline) {
    PurgeCall call;
    call.topics = std::move(request.topics);
    for (const auto& [id, first_version] : request.histories) {
        call.histories.push_back({.topic_id = id, .first_version = first_version});
    }
    co_return rejection_in(co_await call_controller(home, std::move(call), deadline));
}

Task<Rejection> lower_starts(node::Core* home, metadata::LowerStarts request, Instant deadline) {
    LowerStartsCall call;
    call.topic_id = request.topic;
    call.expected_version = request.expected_version;
    for (const auto& [partition, end] : request.log_ends) {
        call.log_ends.push_back({.partition = partition.value, .end = end.value});
    }
    co_return rejection_in(co_await call_controller(home, std::move(call), deadline));
}

Task<bool> catch_up_with_controller(node::Core* home, Instant deadline) {
    return catch_up_until(home, HybridTime{}, deadline);
}

Task<bool> catch_up_until(node::Core* home, HybridTime time, Instant deadline) {
    CatchUpCall call;
    call.time = time.value;
    call.node_id = home->config.node_id.value;
    co_return (co_await call_controller(home, call, deadline)).error_code == ErrorCode::kNone;
}

Task<std::optional<Buffer>> serve_catalog_call(node::Core& core, Buffer request) {
    auto reply = co_await node::on(
        &core, &core.other(node::kControllerCore),
        [bytes = request.view()](node::Core& there) { return decide_catalog_call(&there, bytes); });
    if (!reply) co_return std::nullopt;
    co_return replicas::encode_body(*std::move(reply));
}

}  // namespace dlog::control
