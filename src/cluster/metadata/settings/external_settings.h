/// Validates the settings of an external table or location.
#pragma once

#include <expected>
#include <string>

#include "metadata/config_definition.h"

namespace dlog::metadata {

/// Rejects an invalid `external.definition`, and the settings that need records beside it.
[[nodiscard]] std::expected<void, std::string> check_external_settings(const ConfigMap& topic);

}  // namespace dlog::metadata
