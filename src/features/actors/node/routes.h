/// The console's endpoints for actors. The page reads an actor type through SQL, and through the
/// endpoints of topics and groups.
#pragma once

#include <vector>

#include "console/console.h"
#include "web/route.h"

namespace dlog::actors {

[[nodiscard]] std::vector<web::Route> console_routes(console::Console& console);

}  // namespace dlog::actors
