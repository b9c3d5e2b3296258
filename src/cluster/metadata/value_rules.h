/// The validation rules for record values that follow from a topic's settings.
#pragma once

#include <expected>
#include <optional>
#include <string>

#include "metadata/config_definition.h"
#include "schema/value_rules.h"

namespace dlog::metadata {

/// Returns no rules unless the topic has both schema.validation and a schema. Returns an error
/// message if the topic's settings conflict.
[[nodiscard]] std::expected<std::optional<schema::ValueRules>, std::string> value_rules_of(
    const ConfigMap& topic);

}  // namespace dlog::metadata
