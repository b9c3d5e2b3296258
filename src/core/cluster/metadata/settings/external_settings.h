/// Validates the settings of an external table or location.
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "metadata/config_definition.h"

namespace dlog::metadata {

/// Tools that copy all settings send this default, which is not stored.
[[nodiscard]] bool is_empty_external_setting(std::string_view name, std::string_view value);

/// Rejects an invalid `external.definition`, and the settings that need records beside it.
[[nodiscard]] std::expected<void, std::string> check_external_settings(const ConfigMap& topic);

}  // namespace dlog::metadata
