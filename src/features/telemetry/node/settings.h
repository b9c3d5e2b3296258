/// The node settings of the ingestion, queries and alerts of telemetry.
#pragma once

#include <vector>

#include "server/config_keys.h"

namespace dlog::telemetry {

[[nodiscard]] std::vector<server::ConfigKey> feature_settings();

}  // namespace dlog::telemetry
