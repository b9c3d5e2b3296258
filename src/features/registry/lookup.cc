#include "registry/lookup.h"

#include <utility>

#include "access/tenant.h"
#include "base/result.h"
#include "base/system_topics.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "registry/service.h"

namespace dlog::registry {

namespace {

std::unexpected<LookupError> lookup_error(const confluent::Error& error) {
    return std::unexpected(LookupError{error.http_status() >= 500, error.message});
}

}  // namespace

Lookup::Lookup(node::Core& core, KafkaAccess access)
    : core_(core),
      owned_(core.id() == CoreId(0) ? std::make_unique<Service>(core, std::move(access)) : nullptr),
      service_(owned_ != nullptr ? *owned_ : core.other(CoreId(0)).part<Lookup>().service()) {}

Lookup::~Lookup() = default;

CompiledSchemaPtr Lookup::cached_schema(std::int32_t id) const {
    return service_.cached_schema(id);
}

port::Task<LookupResult<CompiledSchemaPtr>> Lookup::schema(std::int32_t id) {
    if (CompiledSchemaPtr known = cached_schema(id)) co_return known;
    auto found = co_await node::on(&core_, &core_.other(CoreId(0)),
                                   [&](node::Core& /*home*/) { return service_.schema(id); });
    if (!found) co_return lookup_error(found.error());
    if (*found != nullptr) co_return *std::move(found);
    co_return std::unexpected(LookupError{
        .is_retriable = true,
        .message = "the node has too many compiled schemas in use: retry, or make them smaller",
        .lacks_memory = true});
}

port::Task<LookupResult<void>> Lookup::catch_up() {
    const auto current = co_await node::on(&core_, &core_.other(CoreId(0)), [&](node::Core&) {
        return service_.log().catch_up(service_.deadline());
    });
    if (!current) co_return lookup_error(current.error());
    co_return {};
}

port::Task<LookupResult<void>> Lookup::catch_up_all_cores() {
    DLOG_CO_TRY(co_await catch_up());
    for (node::Core* const core : core_.shared.cores) {
        const bool has_topic = co_await node::on(&core_, core, [](node::Core& there) {
            there.part<Lookup>().changed().notify_all();
            return there.view->find(kSchemasTopicName) != nullptr;
        });
        if (!has_topic) co_return std::unexpected(LookupError{true, "The topic _schemas is new."});
    }
    co_return {};
}

std::vector<SubjectVersion> Lookup::cached_versions(std::string_view subject) const {
    return service_.log().inspect([&](const confluent::State& state) {
        std::vector<SubjectVersion> versions;
        const confluent::Subject* const found = state.find_subject(subject);
        if (found == nullptr) return versions;
        for (const auto& [number, version] : found->versions) {
            versions.push_back({number, version.id, version.is_deleted});
        }
        return versions;
    });
}

port::Task<LookupResult<void>> Lookup::delete_subjects(std::string tenant) {
    const auto delete_some = [&](node::Core& /*home*/) {
        return service_.handle(
            {.action = confluent::Action::kDeleteNamespace, .subject = access::in_tenant(tenant)},
            {.is_owner = true});
    };
    while (true) {
        const auto deleted = co_await node::on(&core_, &core_.other(CoreId(0)), delete_some);
        if (!deleted) co_return lookup_error(deleted.error());
        if (deleted->records.empty()) co_return {};
    }
}

bool Lookup::is_loaded() const {
    const node::TopicView* const topic = core_.view->find(kSchemasTopicName);
    return topic != nullptr &&
           service_.log().loaded_version() >= topic->topic->catalog.current.version;
}

std::uint64_t Lookup::generation() const {
    return service_.log().generation();
}

port::Task<std::expected<void, std::string>> Lookup::start() {
    is_started_ = true;
    view_changed({});
    co_return {};
}

port::Task<void> Lookup::stop() {
    if (owned_ != nullptr) co_await owned_->stop();
}

void Lookup::view_changed(const std::vector<coordination::DeletedTopic>& /*deleted_topics*/) {
    if (owned_ != nullptr && is_started_) owned_->log().find_topic();
}

void Lookup::measure(node::MetricSums& sums) const {
    if (owned_ != nullptr) owned_->measure(sums);
}

}  // namespace dlog::registry
