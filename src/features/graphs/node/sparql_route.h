/// `/v1/sparql/TABLE`: the SPARQL 1.1 protocol over a table of RDF triples.
#pragma once

#include <string>

#include "node/core.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::graphs {

/// `method` is GET, which accepts only queries, or POST. `service` must outlive the route.
[[nodiscard]] web::Route sparql_route(supervisor::Service& service, node::Core& home,
                                      std::string method);

}  // namespace dlog::graphs
