/// `/v1/sparql/TABLE`: the SPARQL 1.1 protocol over a table of facts.
#pragma once

#include <string>

#include "node/core.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::web {

/// For `method` GET, which takes queries only, or POST. `service` outlives it.
[[nodiscard]] Route sparql_route(supervisor::Service& service, node::Core& home, std::string method);

}  // namespace dlog::web
