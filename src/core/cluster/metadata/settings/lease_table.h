/// Rules for the settings of lease tables.
#pragma once

#include <expected>
#include <string>

#include "metadata/config_definition.h"

namespace dlog::metadata {

struct TopicConfig;

[[nodiscard]] bool is_lease_table(const ConfigMap& topic);

/// Returns an error message if a lease table has a setting under which it could lose a lease, or
/// which its leader would not apply to the rows. `config` holds the effective settings.
[[nodiscard]] std::expected<void, std::string> check_lease_table(const ConfigMap& topic,
                                                                 const TopicConfig& config);

}  // namespace dlog::metadata
