#include "metadata/pipeline_settings.h"

#include "access/caller_text.h"
#include "base/lookup.h"
#include "schema/live.h"
#include "schema/pipeline.h"

namespace dlog::metadata {

bool owns_pipeline(const ConfigMap& topic, const access::Principal& user) {
    const auto owner = access::parse_caller(value_or_empty(topic, schema::kPipelineOwnerSetting));
    return owner && !owner->is_owner && owner->principal == user;
}

std::expected<void, std::string> check_pipeline_settings(const ConfigMap& topic) {
    if (!topic.contains(schema::kPipelineSetting)) {
        if (!topic.contains(schema::kPipelineOwnerSetting) &&
            !topic.contains(schema::kPipelineEnabledSetting))
            return {};
        return std::unexpected(
            "Configurations pipeline.owner and pipeline.enabled need pipeline.definition.");
    }
    const auto pipeline = schema::parse_pipeline(value_or_empty(topic, schema::kPipelineSetting));
    if (!pipeline) {
        return std::unexpected(
            "Invalid value for configuration pipeline.definition: " + pipeline.error() + ".");
    }
    if (topic.contains(schema::kLiveQuerySetting))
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

std::expected<void, std::string> record_pipeline_owner(const Author& author,
                                                       const ConfigMap& present, ConfigMap& next) {
    std::erase_if(next, [](const auto& entry) {
        return is_empty_pipeline_setting(entry.first, entry.second);
    });
    if (present.contains(schema::kPipelineSetting) != next.contains(schema::kPipelineSetting))
        return std::unexpected("A topic cannot become or cease to be a function or trigger.");
    if (!next.contains(schema::kPipelineSetting)) return {};
    const auto changes = [&](std::string_view name) {
        return value_or_empty(present, name) != value_or_empty(next, name);
    };
    // Tools that replace all settings of a topic omit the owner.
    std::string& owner = next[std::string(schema::kPipelineOwnerSetting)];
    if (owner.empty()) owner = value_or_empty(present, schema::kPipelineOwnerSetting);
    if (author.is_super) return {};
    if (changes(schema::kPipelineOwnerSetting))
        return std::unexpected("Only a super user can set configuration pipeline.owner.");
    const auto user = access::parse_caller(author.user);
    const bool is_redefined = changes(schema::kPipelineSetting);
    if (!user || !owns_pipeline(present, user->principal)) {
        if (!is_redefined) return {};
        return std::unexpected(
            "Only its owner can change a function or trigger. Delete it, and create your own.");
    }
    const bool is_resumed =
        changes(schema::kPipelineEnabledSetting) && next.contains(schema::kPipelineEnabledSetting);
    if (is_redefined || is_resumed) owner = author.user;
    return {};
}

}  // namespace dlog::metadata
