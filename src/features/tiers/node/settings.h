/// The node settings of tiered storage and its Iceberg tables.
#pragma once

#include <vector>

#include "daemon/config_keys.h"

namespace dlog::tiers {

[[nodiscard]] std::vector<daemon::ConfigKey> feature_settings();

}  // namespace dlog::tiers
