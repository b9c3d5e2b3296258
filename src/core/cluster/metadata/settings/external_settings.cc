#include "metadata/settings/external_settings.h"

#include <string_view>

#include "base/trim.h"
#include "metadata/topic_config.h"
#include "schema/external.h"
#include "schema/object.h"

namespace dlog::metadata {

bool is_empty_external_setting(std::string_view name, std::string_view value) {
    return (name == schema::kExternalSetting || name == schema::kObjectSetting) && value.empty();
}

std::expected<void, std::string> check_external_settings(const ConfigMap& topic) {
    const auto text = topic.find(schema::kExternalSetting);
    const auto object = topic.find(schema::kObjectSetting);
    if (object != topic.end()) {
        if (schema::object_kind(object->second).empty())
            return std::unexpected(
                "Invalid value for configuration sql.object: it must begin with database, schema, "
                "enum, domain or function.");
        if (text != topic.end() || topic.contains("schema"))
            return std::unexpected("A topic with sql.object cannot have columns or be external.");
    } else if (text == topic.end()) {
        return {};
    } else if (const auto external = schema::parse_external(text->second); !external) {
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
    return std::unexpected(
        (object == topic.end() ? "An external table or location" : "A SQL object") +
        (" has no records, so it cannot have " + std::string(other) + "."));
}

}  // namespace dlog::metadata
