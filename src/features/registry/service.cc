#include "registry/service.h"

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "access/tenant.h"
#include "base/result.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/value_rules.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "port/spawn.h"
#include "serde/codec.h"

namespace dlog::registry {

using confluent::Code;
using confluent::fail;
using port::Task;

namespace {

/// Below the 30 seconds or more that clients wait, so that they get the reason.
constexpr Duration kRequestTimeout = seconds(25);
constexpr std::size_t kCodecCacheBytes = 64 << 20;
/// One owner gets half of it, which holds the cache and the largest topic.
constexpr std::size_t kCodecBytesMax = 512 << 20;
/// Each version is compiled with all that it refers to, so this can far exceed a subject's size.
constexpr std::size_t kRequestAnalysesBytesMax = 64 << 20;
/// Only `kLargeRequestsMax` requests, of distinct users, may keep more analyses than this.
constexpr std::size_t kSmallAnalysesBytes = 256 << 10;
constexpr std::size_t kLargeRequestsMax = 4;

bool is_enforced(const node::Core& core, std::string_view subject) {
    const std::string_view name = confluent::topic_of(subject);
    const node::TopicView* const topic = name == subject ? nullptr : core.view->find(name);
    // A table's own columns and constraints bind its records under any schema.
    return topic != nullptr && (topic->descriptor().declared_validation == true || topic->has_rule);
}

Task<void> announce_change(node::Core* home) {
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core,
                          [](node::Core& there) { there.part<Lookup>().changed().notify_all(); });
    }
}

/// After a hard deletion, an import can give an id another schema.
std::string codec_key(std::int32_t id, const confluent::Schema& schema) {
    return schema.fingerprint + std::to_string(id);
}

}  // namespace

Service::Service(node::Core& core, KafkaAccess access)
    : core_(core),
      log_(core, std::move(access), std::bind_front(announce_change, &core)),
      compiler_(core.ports),
      loads_(core.ports.clock),
      large_requests_(core.ports.clock, kLargeRequestsMax),
      codecs_(kCodecCacheBytes, kCodecBytesMax) {}

Instant Service::deadline() const {
    return core_.ports.clock.now() + kRequestTimeout;
}

Task<confluent::Result<confluent::Decision>> Service::handle(confluent::Request request,
                                                             access::Caller caller) {
    if (is_stopping_) co_return fail(Code::kStoreError, "The node is stopping.");
    const port::Gate::Hold hold = core_.work.enter();
    const std::string user = request.user = access::charged_principal(caller);
    Analyzed analyzed;
    auto decision = co_await decide_and_write(std::move(request), std::move(caller), &analyzed);
    analyzed.analyses = {};
    if (analyzed.is_large) large_requests_.release(user);
    co_return decision;
}

Task<confluent::Result<void>> Service::analyze_missing(Analyzed* analyzed, std::string user,
                                                       Instant end) {
    for (const confluent::Query& query : analyzed->analyses.take_missing()) {
        if (core_.ports.clock.now() >= end || is_stopping_) break;
        DLOG_CO_TRY_ASSIGN(auto analysis, co_await compiler_.analyze(query, user, end));
        analyzed->size_bytes += analysis->size_bytes();
        if (analyzed->size_bytes > kRequestAnalysesBytesMax) {
            co_return fail(Code::kTooLarge,
                           "The subject's versions are too large to compare them all.");
        }
        if (analyzed->size_bytes > kSmallAnalysesBytes && !analyzed->is_large) {
            // A waiting request keeps nothing. The next pass gets the analyses from the cache.
            analysis.reset();
            *analyzed = {};
            DLOG_CO_TRY(co_await large_requests_.take(user, end));
            analyzed->is_large = true;
            // The previous request's release resumes this one, so a queue would nest deeply.
            co_await port::yield(core_.ports.spawn);
            break;
        }
        analyzed->analyses.add(query, std::move(analysis));
    }
    co_return {};
}

// The state may change at each suspension, so every pass decides from the beginning:
// 1. If the decision needs analyses, get them and start again.
// 2. If it has no records, respond.
// 3. Otherwise append them. If another write came first, start again.
Task<confluent::Result<confluent::Decision>> Service::decide_and_write(confluent::Request request,
                                                                       access::Caller caller,
                                                                       Analyzed* analyzed) {
    const Instant end = deadline();
    DLOG_CO_TRY(co_await log_.catch_up(end));
    const confluent::Authorizer may = [&](auto operation, auto type, std::string_view name) {
        return core_.view->state().rules().may(core_.config.access, caller, operation, type, name);
    };
    while (core_.ports.clock.now() < end && !is_stopping_) {
        request.is_enforced = is_enforced(core_, request.subject);
        const metadata::TopicPtr topic =
            core_.view->state().topic(confluent::topic_of(request.subject));
        request.is_protected = topic != nullptr && !metadata::check_unprotected(*topic);
        auto decision = decide(log_.state(), request, may, analyzed->analyses);
        if (!decision && decision.error().code == Code::kPending) {
            DLOG_CO_TRY(co_await analyze_missing(analyzed, request.user, end));
        } else if (!decision || decision->records.empty()) {
            // A serializer produces next, also if another one has just registered its schema.
            if (decision && request.action == confluent::Action::kRegister)
                DLOG_CO_TRY(co_await log_.propagate(request.subject, end));
            co_return decision;
        } else if (is_writing_) {
            while (is_writing_) co_await written_.wait();
        } else {
            is_writing_ = true;
            const auto is_written = co_await log_.append(decision->records, end);
            is_writing_ = false;
            written_.notify_all();
            if (!is_written) co_return unexpected(is_written.error());
            if (!*is_written) continue;
            ++change_count_;
            DLOG_CO_TRY(co_await log_.propagate(request.subject, end));
            co_return decision;
        }
    }
    co_return fail(Code::kStoreError, "The request timed out, and has changed nothing. Retry it.");
}

CompiledSchemaPtr Service::cached_schema(std::int32_t id) {
    const std::string key = log_.inspect([id](const confluent::State& state) {
        const confluent::IdEntry* const entry = state.find_id(id);
        return entry == nullptr ? std::string() : codec_key(id, *entry->schema);
    });
    return codecs_.find(key);
}

Task<confluent::Result<CompiledSchemaPtr>> Service::schema(std::int32_t id) {
    if (is_stopping_) co_return fail(Code::kStoreError, "The node is stopping.");
    const port::Gate::Hold hold = core_.work.enter();
    if (log_.state().find_id(id) == nullptr) DLOG_CO_TRY(co_await log_.catch_up(deadline()));
    std::string owner;
    if (const confluent::IdEntry* const entry = log_.state().find_id(id)) {
        const auto& [subject, number] = *entry->versions.begin();
        owner = log_.state().find_version(subject, number)->owner;
    }
    DLOG_CO_TRY(co_await loads_.take(owner, deadline()));
    auto compiled = co_await load(id, owner);
    loads_.release(owner);
    co_return compiled;
}

Task<confluent::Result<CompiledSchemaPtr>> Service::load(std::int32_t id, std::string owner) {
    if (CompiledSchemaPtr known = cached_schema(id)) co_return known;
    const std::string name = "The schema with the id " + std::to_string(id);
    const confluent::IdEntry* const entry = log_.state().find_id(id);
    if (entry == nullptr) co_return fail(Code::kSchemaNotFound, name + " is not in the registry.");
    const confluent::SchemaPtr schema = entry->schema;
    DLOG_CO_TRY_ASSIGN(auto source, resolve_references(log_.state(), schema));
    const auto analysis = co_await compiler_.analyze({std::move(source)}, owner, deadline());
    // It was compiled when it was registered, so a failure is probably transient.
    if (!analysis) co_return fail(Code::kStoreError, analysis.error().message);
    const confluent::Analysis& result = **analysis;
    std::optional<serde::Result<serde::Codec>> codec;
    if (result.problems.empty()) {
        co_await core_.ports.spawn.offload(
            [&] { codec.emplace(serde::Codec::load(result.compiled)); });
    }
    if (!codec || !*codec) {
        const std::string& problem = codec ? codec->error() : result.problems.front();
        co_return fail(Code::kInvalidSchema, name + " is invalid: " + problem + ".");
    }
    const auto compiled = std::make_shared<const CompiledSchema>(
        CompiledSchema{.id = id,
                       .bytes = result.compiled,
                       .codec = std::make_shared<const serde::Codec>(**std::move(codec)),
                       .has_write_rules = schema->has_write_rules()});
    co_return codecs_.add(codec_key(id, *schema), owner, compiled) ? compiled : nullptr;
}

Task<void> Service::stop() {
    is_stopping_ = true;
    co_await log_.stop();
    co_await compiler_.stop();
}

void Service::measure(node::MetricSums& sums) const {
    const confluent::State& state = log_.state();
    sums.gauge("dlog_registry_subjects", "Subjects in the schema registry.",
               state.subjects().size());
    sums.gauge("dlog_registry_schemas", "Schema ids in the schema registry.", state.ids().size());
    sums.gauge("dlog_registry_bytes", "The size of the schema registry, as its limit counts it.",
               state.size_bytes());
    sums.counter("dlog_registry_changes_total", "Changes of the schema registry through this node.",
                 change_count_);
    sums.counter("dlog_registry_skipped_records_total", "Unusable records in the topic _schemas.",
                 log_.skipped_count());
}

}  // namespace dlog::registry
