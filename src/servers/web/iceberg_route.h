/// /iceberg/v1/: the read half of Iceberg's REST catalog (docs/iceberg.md).
#pragma once

#include <string>

#include "node/core.h"
#include "web/route.h"

namespace dlog::web {

/// `folder` is where the engine publishes the tables. `home` outlives the route.
[[nodiscard]] Route iceberg_route(node::Core& home, std::string folder, std::string method);

}  // namespace dlog::web
