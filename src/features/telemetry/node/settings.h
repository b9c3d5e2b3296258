/// The node settings of the ingestion, queries and alerts of telemetry.
#pragma once

#include <vector>

#include "daemon/config_keys.h"

namespace dlog::telemetry {

[[nodiscard]] std::vector<daemon::ConfigKey> feature_settings();

}  // namespace dlog::telemetry
