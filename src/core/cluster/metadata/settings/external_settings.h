/// Validates the settings of an external table or location.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "metadata/topic_spec.h"

namespace dlog::metadata {

/// Rejects the settings that need records, on an external table, a location or a SQL object.
[[nodiscard]] std::expected<void, std::string> check_external_settings(TopicSpec topic);

}  // namespace dlog::metadata
