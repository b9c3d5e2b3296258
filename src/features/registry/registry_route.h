/// The schema registry: Confluent's REST API, at the root of the HTTP port
/// (docs/guides/sql/schema-registry.md).
#pragma once

#include <vector>

#include "node/core.h"
#include "web/route.h"

namespace dlog::registry {

/// `home` is core 0, and outlives the routes.
[[nodiscard]] std::vector<web::Route> registry_routes(node::Core& home);

}  // namespace dlog::registry
