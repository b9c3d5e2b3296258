/// The node settings of tiered storage and its Iceberg tables.
#pragma once

#include <vector>

#include "server/config_keys.h"

namespace dlog::tiers {

[[nodiscard]] std::vector<server::ConfigKey> feature_settings();

}  // namespace dlog::tiers
