/// The HTTP routes that run SQL statements and stream their rows.
#pragma once

#include <cstddef>

#include "node/core.h"
#include "port/ports.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::sqlnode {

inline constexpr std::size_t kStatementBytesMax = 16 << 20;

/// The handler of `sql_route`, also for routes that turn their request into a statement.
[[nodiscard]] port::Task<http::Response> handle_sql(supervisor::Service* service, node::Core* home,
                                                    http::Request request, access::Caller caller);

/// `POST /v1/sql` runs the statement in the body. `Accept` selects the format: JSON,
/// newline-delimited JSON, rows with an end marker, CSV, Parquet or Arrow. `at=TIME` makes it a
/// time travel query. `service` and `home` must outlive the route.
[[nodiscard]] web::Route sql_route(supervisor::Service& service, node::Core& home);
/// `GET /v1/subscribe?query=SELECT...`: the changes of the query's rows, as server-sent events.
[[nodiscard]] web::Route subscribe_route(supervisor::Service& service, const port::Ports& home);

}  // namespace dlog::sqlnode
