#include "metadata/value_rules.h"

#include <string_view>
#include <utility>

#include "base/lookup.h"
#include "base/trim.h"
#include "cel/rules/topic_rules.h"
#include "metadata/topic_config.h"
#include "schema/columns.h"
#include "schema/generated.h"

namespace dlog::metadata {

namespace {

constexpr std::string_view kValidation = "schema.validation";

std::string_view rule_input(const ConfigMap& topic, std::string_view name) {
    return trim(value_or_empty(topic, name));
}

}  // namespace

bool is_validated(const ConfigMap& topic) {
    const auto validation = topic.find(kValidation);
    return validation != topic.end() && parse_boolean(validation->second).value_or(false);
}

std::expected<std::optional<schema::ValueRules>, std::string> value_rules_of(
    const ConfigMap& topic) {
    if (!is_validated(topic)) return {};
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

std::vector<schema::Column> rule_columns_of(const ConfigMap& topic) {
    if (model_of(topic) == "document") return {};
    return schema::without_generated(schema::parse_columns(rule_input(topic, schema::kSetting))
                                         .value_or(std::vector<schema::Column>()));
}

std::shared_ptr<const rules::TopicRules> topic_rules_of(const ConfigMap& topic) {
    const std::string_view rule = rule_input(topic, kRuleSetting);
    if (rule.empty() && !is_validated(topic)) return nullptr;
    auto rules = std::make_shared<const rules::TopicRules>(
        rule, rule_columns_of(topic), is_validated(topic),
        schema::parse_constraints(rule_input(topic, schema::kConstraintsSetting))
            .value_or(std::vector<schema::Constraint>()));
    return rules->is_empty() ? nullptr : rules;
}

std::string fault_of_checks(const ConfigMap& topic) {
    const auto rules = topic_rules_of(topic);
    const std::string fault = rules ? rules->untranslated() : "";
    if (fault.empty()) return {};
    return "Configuration schema.validation=true makes each CHECK bind Kafka's writers, but " +
           fault + ". Simplify or drop the constraint, or set schema.validation=false.";
}

}  // namespace dlog::metadata
