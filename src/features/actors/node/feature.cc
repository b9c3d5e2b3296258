/// Registers the console's endpoints for actors with the node.
#include "server/feature.h"

#include <memory>
#include <vector>

#include "actors/node/routes.h"

namespace dlog::actors {

namespace {

class NodeService final : public server::Service {
    std::vector<web::Route> attach(const server::Host& host) override {
        return console_routes(host.console);
    }
};

server::ServiceResult configure(server::Setup& /*setup*/) {
    return std::make_unique<NodeService>();
}

}  // namespace

server::Feature node_feature() {
    return {.configure = configure};
}

}  // namespace dlog::actors
