/// The validation rules for record values that follow from a topic's settings.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "metadata/config_definition.h"
#include "metadata/topic_spec.h"
#include "schema/value_rules.h"

namespace dlog::rules {
class TopicRules;
}

namespace dlog::metadata {

inline constexpr std::string_view kRuleSetting = "rule";

/// Returns no rules unless the topic is validated, and has columns.
[[nodiscard]] std::optional<schema::ValueRules> value_rules_of(const schema::Descriptor& topic);

/// Returns the columns that give a rule's `value` its types. A document has none.
[[nodiscard]] std::vector<schema::Column> rule_columns_of(const schema::Descriptor& topic);
/// Returns null if the topic has no rule, and no constraint that binds Kafka's writers.
[[nodiscard]] std::shared_ptr<const rules::TopicRules> topic_rules_of(TopicSpec topic);
/// Returns an error message if the topic asks for validation, and has a CHECK that this cannot
/// enforce. Else returns an empty string.
[[nodiscard]] std::string fault_of_checks(TopicSpec topic);

}  // namespace dlog::metadata
