/// The HTTP routes that run SQL and Cypher statements and stream their rows.
#pragma once

#include "node/core.h"
#include "port/ports.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::web {

/// `POST /v1/sql` runs the statement in the body. `Accept` selects the format: JSON,
/// newline-delimited JSON, rows with an end marker, CSV, Parquet or Arrow. `at=TIME` makes it a
/// time travel query. `service` and `home` must outlive the route.
[[nodiscard]] Route sql_route(supervisor::Service& service, node::Core& home);
/// `POST /v1/cypher?graph=NAME` runs an openCypher query on a graph, with results as in
/// `sql_route`.
[[nodiscard]] Route cypher_route(supervisor::Service& service, node::Core& home);
/// `GET /v1/subscribe?query=SELECT...`: the changes of the query's rows, as server-sent events.
[[nodiscard]] Route subscribe_route(supervisor::Service& service, const port::Ports& home);

}  // namespace dlog::web
