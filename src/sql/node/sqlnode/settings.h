/// The node settings of SQL.
#pragma once

#include <vector>

#include "server/config_keys.h"

namespace dlog::sqlnode {

[[nodiscard]] std::vector<server::ConfigKey> feature_settings();

}  // namespace dlog::sqlnode
