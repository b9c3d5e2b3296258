#include "metadata/value_rules.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/lookup.h"
#include "base/trim.h"
#include "cel/rules/topic_rules.h"
#include "metadata/topic_config.h"
#include "schema/columns.h"
#include "schema/generated.h"
#include "schema/kind.h"
#include "serde/cdc/table_format.h"

namespace dlog::metadata {

namespace {

std::string_view rule_input(const ConfigMap& topic, std::string_view name) {
    return trim(value_or_empty(topic, name));
}

}  // namespace

bool is_validated(const ConfigMap& topic) {
    if (topic.contains(schema::kValidationSetting)) return asks_for_validation(topic);
    // Only SQL writes a view, whose columns may be changed for it.
    if (topic.contains(schema::kLiveQuerySetting) || !topic.contains(schema::kSetting))
        return false;
    return is_table(topic) || !rule_input(topic, schema::kConstraintsSetting).empty() ||
           std::ranges::any_of(rule_columns_of(topic), &schema::Column::is_required);
}

bool rejects_undeclared_members(const ConfigMap& topic) {
    if (topic.contains(schema::kUndeclaredMembersSetting))
        return rule_input(topic, schema::kUndeclaredMembersSetting) == "reject";
    return is_table(topic) && (model_of(topic) == "table" || model_of(topic) == "log") &&
           rule_input(topic, cdc::kFormatSetting) != "debezium";
}

bool asks_for_validation(const ConfigMap& topic) {
    return parse_boolean(rule_input(topic, schema::kValidationSetting)).value_or(false);
}

std::optional<schema::ValueRules> value_rules_of(const ConfigMap& topic) {
    if (!is_validated(topic)) return std::nullopt;
    const auto parsed = schema::parse_schema(rule_input(topic, schema::kSetting));
    if (!parsed || parsed->columns.empty()) return std::nullopt;
    return schema::ValueRules(*parsed, model_of(topic) == "document");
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
    const auto rules = asks_for_validation(topic) ? topic_rules_of(topic) : nullptr;
    const std::string fault = rules ? rules->untranslated() : "";
    if (fault.empty()) return {};
    return "Configuration schema.validation=true makes each CHECK bind Kafka's writers, but " +
           fault + ". Simplify or drop the constraint, or set schema.validation=false.";
}

}  // namespace dlog::metadata
