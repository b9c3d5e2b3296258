/// Rules for the settings of internal topics.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

/// Returns an error message if the settings are invalid for an internal topic. For example, without
/// compaction, retention would delete committed group offsets.
[[nodiscard]] std::expected<void, std::string> check_internal_topic(std::string_view name,
                                                                    const ConfigMap& topic,
                                                                    const ConfigMap& broker);

}  // namespace dlog::metadata
