/// The console's endpoints for functions and triggers.
#pragma once

#include <vector>

#include "console/console.h"
#include "web/route.h"

namespace dlog::pipelines {

[[nodiscard]] std::vector<web::Route> console_routes(console::Console& console);

}  // namespace dlog::pipelines
