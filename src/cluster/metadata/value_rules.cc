#include "metadata/value_rules.h"

#include <string_view>
#include <utility>

#include "metadata/topic_config.h"
#include "schema/columns.h"

namespace dlog::metadata {

namespace {

constexpr std::string_view kValidation = "schema.validation";

}  // namespace

std::expected<std::optional<schema::ValueRules>, std::string> value_rules_of(
    const ConfigMap& topic) {
    const auto validation = topic.find(kValidation);
    if (validation == topic.end() || !parse_boolean(validation->second).value_or(false)) return {};
    const auto text = topic.find(schema::kSetting);
    if (text == topic.end()) return {};
    if (model_of(topic) == "document") {
        return std::unexpected(
            "Invalid value true for configuration schema.validation: with model=document, values "
            "have no columns to validate.");
    }
    const auto columns = schema::parse_columns(text->second);
    if (!columns || columns->empty()) return {};
    auto rules = schema::ValueRules::of(*columns);
    if (!rules) {
        return std::unexpected(
            "Invalid value true for configuration schema.validation: " + rules.error() + ".");
    }
    return std::optional(*std::move(rules));
}

}  // namespace dlog::metadata
