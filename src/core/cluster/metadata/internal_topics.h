/// Rules for the settings of internal topics.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

/// The schema registry's topic. Clients see it as an ordinary topic, so that mirrors and backups
/// copy it.
inline constexpr std::string_view kSchemasTopicName = "_schemas";

/// Returns true for internal topics that must retain the latest record of each key indefinitely.
[[nodiscard]] bool must_be_compacted(std::string_view name);

/// Returns an error message if the settings are invalid for an internal topic. For example, without
/// compaction, retention would delete committed group offsets.
[[nodiscard]] std::expected<void, std::string> check_internal_topic(std::string_view name,
                                                                    const ConfigMap& topic,
                                                                    const ConfigMap& broker);

}  // namespace dlog::metadata
