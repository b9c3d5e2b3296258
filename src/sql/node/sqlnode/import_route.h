/// `POST /v1/import` imports the file in the request body (docs/guides/sql/import-files.md).
#pragma once

#include "port/ports.h"
#include "supervisor/service.h"
#include "web/route.h"

namespace dlog::sqlnode {

/// `service` and `home` must outlive the route.
[[nodiscard]] web::Route import_route(supervisor::Service& service, const port::Ports& home);

}  // namespace dlog::sqlnode
