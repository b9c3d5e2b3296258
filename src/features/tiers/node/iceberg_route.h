/// /iceberg/v1/: a read-only Iceberg REST catalog (docs/guides/sql/apache-iceberg-tables.md).
#pragma once

#include <string>

#include "node/core.h"
#include "web/route.h"

namespace dlog::tiers {

/// `dir` is where the engine publishes the tables. `home` outlives the route.
[[nodiscard]] web::Route iceberg_route(node::Core& home, std::string dir, std::string method);

}  // namespace dlog::tiers
