#include "metadata/settings/external_settings.h"

#include <string_view>

#include "base/trim.h"
#include "metadata/topic_config.h"
#include "schema/external.h"

namespace dlog::metadata {

bool is_empty_external_setting(std::string_view name, std::string_view value) {
    return name == schema::kExternalSetting && value.empty();
}

std::expected<void, std::string> check_external_settings(const ConfigMap& topic) {
    const auto text = topic.find(schema::kExternalSetting);
    if (text == topic.end()) return {};
    if (const auto external = schema::parse_external(text->second); !external) {
        return std::unexpected(
            "Invalid value for configuration external.definition: " + external.error() + ".");
    }
    const auto value_of = [&](std::string_view name) {
        const auto found = topic.find(name);
        return found == topic.end() ? std::string_view() : trim(found->second);
    };
    std::string_view other;
    for (const char* name : {"view", "live.query", "pipeline.definition", "sequence", "indexes",
                             "constraints", "clustering.columns"}) {
        if (!value_of(name).empty()) other = name;
    }
    if (value_of("columns") == "always") other = "columns=always";
    if (model_of(topic) != "log") other = "a primary key or a model";
    if (other.empty()) return {};
    return std::unexpected("An external table or location has no records, so it cannot have " +
                           std::string(other) + ".");
}

}  // namespace dlog::metadata
