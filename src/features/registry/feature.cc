/// Registers the schema registry with the node.
#include "daemon/feature.h"

#include <memory>
#include <vector>

#include "daemon/subprocess_launcher.h"
#include "kafka/gateway.h"
#include "kafka/internal_net.h"
#include "node/core.h"
#include "registry/lookup.h"
#include "registry/registry_route.h"
#include "registry/schema_log.h"
#include "registry/service.h"

namespace dlog::registry {

namespace {

void add_parts(node::Core& core) {
    const auto make_net = [&core] {
        return std::make_unique<kafka::InternalNet>(core.part<kafka::Gateway>(),
                                                    access::Caller{.is_owner = true});
    };
    core.parts.add_as<subjects::SchemaSource, Lookup>(
        core,
        KafkaAccess{.make_net = make_net, .address = kafka::inner_address(core.config.node_id)});
}

std::vector<web::Route> make_routes(const daemon::Host& host) {
    host.home.part<Lookup>().service().compiler().set_launcher(
        daemon::subprocess_launcher(host.process.reactor));
    return registry_routes(host.home);
}

}  // namespace

daemon::Feature node_feature() {
    return {.add_parts = add_parts, .make_routes = make_routes};
}

}  // namespace dlog::registry
