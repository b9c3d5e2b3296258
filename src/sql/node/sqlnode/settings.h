/// The node settings of SQL.
#pragma once

#include <vector>

#include "daemon/config_keys.h"

namespace dlog::sqlnode {

[[nodiscard]] std::vector<daemon::ConfigKey> feature_settings();

}  // namespace dlog::sqlnode
