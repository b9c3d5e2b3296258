#include "metadata/value_rules.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/lookup.h"
#include "base/trim.h"
#include "cel/rules/topic_rules.h"
#include "schema/columns.h"
#include "schema/generated.h"

namespace dlog::metadata {

std::optional<schema::ValueRules> value_rules_of(const schema::Descriptor& topic) {
    if (!topic.is_validated() || topic.schema.columns.empty()) return std::nullopt;
    return schema::ValueRules(topic.schema, topic.model() == schema::Model::kDocument);
}

std::vector<schema::Column> rule_columns_of(const schema::Descriptor& topic) {
    if (topic.model() == schema::Model::kDocument) return {};
    return schema::without_generated(topic.schema.columns);
}

std::shared_ptr<const rules::TopicRules> topic_rules_of(TopicSpec topic) {
    const std::string_view rule = trim(value_or_empty(topic.configs, kRuleSetting));
    const bool is_validated = topic.descriptor.is_validated();
    if (rule.empty() && !is_validated) return nullptr;
    auto rules = std::make_shared<const rules::TopicRules>(
        rule, rule_columns_of(topic.descriptor), is_validated, topic.descriptor.constraints);
    return rules->is_empty() ? nullptr : rules;
}

std::string fault_of_checks(TopicSpec topic) {
    const auto rules =
        topic.descriptor.declared_validation == true ? topic_rules_of(topic) : nullptr;
    const std::string fault = rules ? rules->untranslated() : "";
    if (fault.empty()) return {};
    return "Configuration schema.validation=true makes each CHECK bind Kafka's writers, but " +
           fault + ". Simplify or drop the constraint, or set schema.validation=false.";
}

}  // namespace dlog::metadata
