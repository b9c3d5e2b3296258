/// Registers the console's endpoints for actors with the node.
#include "daemon/feature.h"

#include <vector>

#include "actors/node/routes.h"

namespace dlog::actors {

namespace {

std::vector<web::Route> make_routes(const daemon::Host& host) {
    return console_routes(host.console);
}

}  // namespace

daemon::Feature node_feature() {
    return {.make_routes = make_routes};
}

}  // namespace dlog::actors
