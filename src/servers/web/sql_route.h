/// `POST /v1/sql`: a statement in, its rows out as they come.
#pragma once

#include "node/core.h"
#include "port/ports.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::web {

/// `POST /v1/sql` runs the statement in the body. The answer has the format that `Accept` asks for:
/// JSON, newline-delimited JSON, rows with an end, CSV, Parquet or Arrow. With `at=TIME` it reads
/// the past. `service` and `home` outlive the route.
[[nodiscard]] Route sql_route(supervisor::Service& service, const port::Ports& home);
/// `POST /v1/cypher?graph=NAME` asks a graph in openCypher, as `sql_route` asks tables.
[[nodiscard]] Route cypher_route(supervisor::Service& service, node::Core& home);
/// `GET /v1/subscribe?query=SELECT...`: the changes of the query's rows, as server-sent events.
[[nodiscard]] Route subscribe_route(supervisor::Service& service, const port::Ports& home);

}  // namespace dlog::web
