#include "pipelines/deployments/deploy.h"

#include <optional>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "base/text.h"
#include "client/admin/admin.h"
#include "pipelines/deployments/state_topic.h"

namespace dlog::deployments {

namespace {

using client::Result;
using port::Task;
using protocol::ErrorCode;

constexpr Duration kStatusPollInterval = milliseconds(20);
/// Only closed segments are compacted, and every start reads the whole topic.
constexpr std::string_view kSegmentBytes = "2097152";

std::string subject_of(const Deployment& deployment) {
    return std::string(deployment.kind()) + ' ' + printable(deployment.name());
}

Task<Result<void>> store_settings(client::Cluster* cluster, Deployment deployment) {
    std::vector<client::SettingChange> changes(2);
    changes[0] = {std::string(schema::kPipelineSetting), deployment.definition};
    changes[1].name = schema::kPipelineEnabledSetting;
    if (deployment.is_enabled) changes[1].value = deployment.topic_id;
    const client::ConfigTarget target{.name = deployment.topic};
    co_return co_await client::alter_settings(*cluster, target, std::move(changes), false,
                                              cluster->default_deadline());
}

Task<Result<void>> delete_topic(client::Cluster* cluster, std::string topic) {
    const std::vector<std::string> names(1, topic);
    DLOG_CO_TRY_ASSIGN(const auto outcomes, co_await client::delete_topics(
                                                *cluster, names, cluster->default_deadline()));
    co_return outcomes.at(0).result;
}

/// Returns false if the topic exists already.
Task<Result<bool>> create_topic(client::Cluster* cluster, std::string topic,
                                std::string definition) {
    std::vector<client::NewTopic> topics(1);
    topics[0] = {.name = std::move(topic), .partition_count = 1, .configs = {}};
    topics[0].configs.emplace_back(schema::kPipelineSetting, std::move(definition));
    topics[0].configs.emplace_back("cleanup.policy", "compact");
    topics[0].configs.emplace_back("min.compaction.lag.ms", "0");
    topics[0].configs.emplace_back("max.message.bytes", "1048588");
    topics[0].configs.emplace_back("segment.bytes", kSegmentBytes);
    DLOG_CO_TRY_ASSIGN(const auto outcomes, co_await client::create_topics(
                                                *cluster, topics, cluster->default_deadline()));
    const Result<void>& created = outcomes.at(0).result;
    if (created || created.error().code == ErrorCode::kTopicAlreadyExists)
        co_return created.has_value();
    co_return unexpected(created.error());
}

/// The node that responds may not know a new topic yet.
Task<Result<Deployment>> await_deployment(client::Cluster* cluster, std::string topic) {
    const Instant deadline = cluster->default_deadline();
    while (true) {
        auto found = co_await find_deployment(*cluster, topic);
        if (found || found.error().code != ErrorCode::kUnknownTopicOrPartition) co_return found;
        if (!co_await cluster->wait(kStatusPollInterval, deadline)) co_return found;
    }
}

/// Enables the definition, and returns the first status other than `retrying` after `from`.
Task<Result<Status>> enable(client::Cluster* cluster, Deployment deployment, Offset from) {
    deployment.is_enabled = true;
    DLOG_CO_TRY(co_await store_settings(cluster, deployment));
    const std::string revision = revision_of(deployment.definition);
    Status status{.kind = Status::Kind::kRetrying, .message = "its leader has not started it"};
    const RecordVisitor note = [&](const record::Record& record) {
        if (as_text(record.key.value_or(ByteView())) != kStatusKey) return;
        const auto next = Status::parse(as_text(record.value.value_or(ByteView())));
        if (next && next->revision == revision && status.kind == Status::Kind::kRetrying)
            status = *next;
    };
    const Instant deadline = cluster->default_deadline();
    do {
        const auto next = co_await read_records(*cluster, deployment.topic, from,
                                                client::Isolation::kReadCommitted, note);
        if (status.kind != Status::Kind::kRetrying) co_return status;
        if (next) from = *next;
        if (!next) status.message = next.error().text();
    } while (co_await cluster->wait(kStatusPollInterval, deadline));
    co_return client::refused(subject_of(deployment) +
                              " is stored and enabled, but is not running yet: " + status.message);
}

Task<Result<Offset>> read_all(client::Cluster* cluster, std::string topic, State* state) {
    return read_records(*cluster, std::move(topic), Offset{0}, client::Isolation::kReadCommitted,
                        std::bind_front(&State::add, state));
}

/// Writes the missing chunks, and adds their keys to `state`.
Task<Result<void>> write_module(client::Cluster* cluster, const Request* request, State* state) {
    const schema::ModuleId& id = request->pipeline.module;
    std::vector<KeyedValue> chunks;
    for (std::size_t i = 0; i < id.chunk_count(); ++i) {
        if (!state->chunk_keys.insert(id.chunk_key(i)).second) continue;
        chunks.push_back({id.chunk_key(i), request->module.substr(i * schema::kModuleChunkBytes,
                                                                  schema::kModuleChunkBytes)});
    }
    return write_records(*cluster, request->topic, std::move(chunks));
}

/// If this fails, the next deployment deletes them.
Task<void> delete_other_modules(client::Cluster* cluster, Deployment kept, State state) {
    const schema::ModuleId& id = kept.pipeline.module;
    for (std::size_t i = 0; i < id.chunk_count(); ++i) state.chunk_keys.erase(id.chunk_key(i));
    std::vector<KeyedValue> tombstones;
    for (const std::string& key : state.chunk_keys) tombstones.push_back({key, std::nullopt});
    (void)co_await write_records(*cluster, kept.topic, std::move(tombstones));
}

Result<void> check_changeable(const Deployment& deployment) {
    if (deployment.is_copy) {
        return client::refused(subject_of(deployment) +
                               " is a mirror: change it at its source, or fail over first");
    }
    if (!deployment.is_unaligned) return {};
    return client::refused(
        subject_of(deployment) +
        " was not copied at one snapshot with its input and outputs, so it may repeat "
        "or skip records\n  restore them together, or accept that with `dlog " +
        std::string(deployment.kind()) + " resume " + printable(deployment.name()) + " --force`");
}

Task<Result<Deployment>> resume_found(client::Cluster* cluster, Deployment deployment) {
    DLOG_CO_TRY(check_changeable(deployment));
    if (deployment.is_enabled) co_return deployment;
    State state;
    DLOG_CO_TRY_ASSIGN(const Offset end, co_await read_all(cluster, deployment.topic, &state));
    DLOG_CO_TRY_ASSIGN(const Status status, co_await enable(cluster, deployment, end));
    if (status.kind == Status::Kind::kRunning) co_return deployment;
    DLOG_CO_TRY(co_await store_settings(cluster, deployment));
    co_return client::refused(subject_of(deployment) + " stays paused: " + status.message);
}

}  // namespace

Task<Result<Deployment>> deploy(client::Cluster& cluster, Request request) {
    DLOG_ASSERT(request.module.size() == request.pipeline.module.bytes);
    const std::string definition = schema::pipeline_text(request.pipeline);
    DLOG_CO_TRY_ASSIGN(const bool is_new,
                       co_await create_topic(&cluster, request.topic, definition));
    DLOG_CO_TRY_ASSIGN(const Deployment before, co_await await_deployment(&cluster, request.topic));
    DLOG_CO_TRY(check_changeable(before));
    if (!is_new && !request.may_replace)
        co_return client::refused(subject_of(before) +
                                  " exists already: use --replace to change it");
    Deployment after = before;
    after.definition = definition;
    after.pipeline = request.pipeline;
    after.is_enabled = true;

    State state;
    const Result<Offset> end = co_await read_all(&cluster, request.topic, &state);
    Result<void> written = end ? Result<void>() : unexpected(end.error());
    if (written) written = co_await write_module(&cluster, &request, &state);
    if (!written) {
        if (is_new) (void)co_await delete_topic(&cluster, request.topic);
        co_return unexpected(written.error());
    }
    // Without a change of settings, the leader writes no new status unless its status changes.
    const bool is_unchanged = before.is_enabled && before.definition == definition;
    Status status = state.status.value_or(Status{});
    if (!is_unchanged || status.revision != revision_of(definition)) {
        DLOG_CO_TRY_ASSIGN(status, co_await enable(&cluster, after, *end));
    }
    if (status.kind == Status::Kind::kRunning) {
        co_await delete_other_modules(&cluster, after, std::move(state));
        co_return after;
    }
    if (is_unchanged)
        co_return client::refused(subject_of(after) + " is not running: " + status.message);
    Result<void> undone;
    if (is_new) undone = co_await delete_topic(&cluster, request.topic);
    if (!is_new) undone = co_await store_settings(&cluster, before);
    if (!is_new && undone) co_await delete_other_modules(&cluster, before, std::move(state));
    co_return client::refused(
        subject_of(after) + " is rejected: " + status.message +
        (undone ? "" : "; it could not be rolled back: " + undone.error().text()));
}

Task<Result<Deployment>> pause(client::Cluster& cluster, std::string topic) {
    DLOG_CO_TRY_ASSIGN(Deployment deployment, co_await find_deployment(cluster, topic));
    if (!deployment.pipeline.signature.empty())
        co_return client::refused(
            "an SQL function cannot be paused: revoke the privilege, or delete it");
    // It is paused already, and must keep the setting that says why.
    if (deployment.is_unaligned) co_return deployment;
    std::vector<client::SettingChange> changes(1);
    changes[0].name = schema::kPipelineEnabledSetting;
    const client::ConfigTarget target{.name = topic};
    DLOG_CO_TRY(co_await client::alter_settings(cluster, target, std::move(changes), false,
                                                cluster.default_deadline()));
    co_return deployment;
}

Task<Result<Deployment>> resume(client::Cluster& cluster, std::string topic) {
    DLOG_CO_TRY_ASSIGN(Deployment deployment, co_await find_deployment(cluster, topic));
    co_return co_await resume_found(&cluster, std::move(deployment));
}

Task<Result<Deployment>> force_resume(client::Cluster& cluster, std::string topic) {
    DLOG_CO_TRY_ASSIGN(Deployment deployment, co_await find_deployment(cluster, topic));
    deployment.is_unaligned = false;
    co_return co_await resume_found(&cluster, std::move(deployment));
}

Task<Result<Deployment>> remove(client::Cluster& cluster, std::string topic) {
    DLOG_CO_TRY_ASSIGN(const Deployment deployment, co_await find_deployment(cluster, topic));
    DLOG_CO_TRY(co_await delete_topic(&cluster, topic));
    co_return deployment;
}

}  // namespace dlog::deployments
