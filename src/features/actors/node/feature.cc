/// Registers the console's endpoints for actors with the node.
#include "server/feature.h"

#include <vector>

#include "actors/node/routes.h"

namespace dlog::actors {

namespace {

std::vector<web::Route> attach(const server::Host& host) {
    return console_routes(host.console);
}

}  // namespace

server::Feature node_feature() {
    return {.attach = attach};
}

}  // namespace dlog::actors
