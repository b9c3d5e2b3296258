#include "metadata/pipeline_settings.h"

#include "access/caller_text.h"
#include "base/lookup.h"
#include "schema/live.h"
#include "schema/pipeline.h"

namespace dlog::metadata {

bool owns_pipeline(const schema::Descriptor& topic, const access::Principal& user) {
    const auto owner = access::parse_caller(topic.pipeline_owner);
    return owner && !owner->is_owner && owner->principal == user;
}

std::expected<void, std::string> check_pipeline_settings(TopicSpec spec) {
    const auto& [topic, descriptor] = spec;
    if (!descriptor.pipeline) {
        if (descriptor.pipeline_owner.empty() && !topic.contains(schema::kPipelineEnabledSetting))
            return {};
        return std::unexpected(
            "Configurations pipeline.owner and pipeline.enabled need pipeline.definition.");
    }
    if (descriptor.is_live())
        return std::unexpected("Configuration pipeline.definition does not allow live.query.");
    // The latest progress record must never be deleted.
    const std::string_view strategy = value_or_empty(topic, "compaction.strategy");
    if (value_or_empty(topic, "cleanup.policy") != "compact" ||
        (!strategy.empty() && strategy != "offset")) {
        return std::unexpected(
            "Configuration pipeline.definition needs cleanup.policy=compact and "
            "compaction.strategy=offset.");
    }
    return {};
}

std::expected<void, std::string> record_pipeline_owner(const Author& author, TopicSpec present,
                                                       TopicDraft& next) {
    if (present.descriptor.pipeline.has_value() != next.descriptor.pipeline.has_value())
        return std::unexpected("A topic cannot become or cease to be a function or trigger.");
    if (!next.descriptor.pipeline) return {};
    // Tools that replace all settings of a topic omit the owner.
    std::string& owner = next.descriptor.pipeline_owner;
    if (owner.empty()) owner = present.descriptor.pipeline_owner;
    if (author.is_super) return {};
    if (owner != present.descriptor.pipeline_owner)
        return std::unexpected("Only a super user can set configuration pipeline.owner.");
    const auto user = access::parse_caller(author.user);
    const bool is_redefined = next.descriptor.pipeline != present.descriptor.pipeline;
    if (!user || !owns_pipeline(present.descriptor, user->principal)) {
        if (!is_redefined) return {};
        return std::unexpected(
            "Only its owner can change a function or trigger. Delete it, and create your own.");
    }
    const std::string_view enabled = value_or_empty(next.configs, schema::kPipelineEnabledSetting);
    const bool is_resumed =
        !enabled.empty() &&
        enabled != value_or_empty(present.configs, schema::kPipelineEnabledSetting);
    if (!is_redefined && !is_resumed) return {};
    return next.set(schema::kPipelineOwnerSetting, author.user);
}

}  // namespace dlog::metadata
