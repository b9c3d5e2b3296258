#include "metadata/topic_spec.h"

#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "metadata/topic_config.h"
#include "schema/descriptor_settings.h"
#include "schema/live.h"
#include "schema/pipeline.h"

namespace dlog::metadata {

std::optional<std::string> TopicSpec::find(std::string_view name) const {
    if (const auto own = configs.find(name); own != configs.end()) return own->second;
    if (!schema::is_descriptor_setting(name)) return std::nullopt;
    std::string text = schema::setting_text(descriptor, name);
    return text.empty() ? std::nullopt : std::optional(std::move(text));
}

ConfigMap TopicSpec::settings() const {
    ConfigMap all = schema::settings_of(descriptor);
    all.insert(configs.begin(), configs.end());
    return all;
}

std::expected<void, std::string> TopicDraft::set(std::string_view name, std::string_view value) {
    DLOG_TRY(check_topic_config(name, value));
    if (schema::is_descriptor_setting(name)) {
        const auto parsed = schema::set_setting(descriptor, name, value);
        if (parsed) return {};
        return std::unexpected("Invalid value for configuration " + std::string(name) + ": " +
                               parsed.error() + '.');
    }
    configs.insert_or_assign(std::string(name), value);
    // Tools that copy all settings send these defaults too.
    if (value.empty() &&
        (name == schema::kLiveErrorSetting || name == schema::kPipelineEnabledSetting))
        erase(name);
    return {};
}

void TopicDraft::erase(std::string_view name) {
    configs.erase(std::string(name));
    const bool is_cleared =
        !schema::is_descriptor_setting(name) || schema::set_setting(descriptor, name, "");
    DLOG_ASSERT(is_cleared, name);
}

}  // namespace dlog::metadata
