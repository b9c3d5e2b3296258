/// Registers functions and triggers with the node.
#include "daemon/feature.h"

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "daemon/lists.h"
#include "daemon/subprocess_launcher.h"
#include "node/core.h"
#include "pipelines/console/routes.h"
#include "pipelines/service.h"
#include "reactor/reactor.h"
#include "wasm/transform/transformer.h"

namespace dlog::pipelines {

namespace {

std::vector<daemon::ConfigKey> feature_settings() {
    using daemon::KeyType;
    return {
        {.name = "functions.slots",
         .type = KeyType::kInteger,
         .default_value = "64",
         .value_name = "N",
         .documentation = "Limits the function processes of this node. Each takes one slot per 8 "
                          "MiB of its module, and a user gets at most half of the available slots.",
         .minimum = 0,
         .maximum = 100'000},
        {.name = "pipelines.per.user.max",
         .type = KeyType::kInteger,
         .default_value = "64",
         .value_name = "N",
         .documentation = "The most functions and triggers of one user that this node runs.",
         .minimum = 0,
         .maximum = 100'000},
        {.name = "webhooks.allowed.hosts",
         .type = KeyType::kList,
         .default_value = "",
         .value_name = "HOST[:PORT],...",
         .documentation = "The hosts that the webhooks of triggers may call. *.DOMAIN allows all "
                          "subdomains."},
    };
}

Settings pipeline_settings(const daemon::Config& config, const port::Ports& home,
                           const subprocess::Launcher& launcher) {
    return {.allowed_hosts = daemon::parts_of(config.text("webhooks.allowed.hosts")),
            .per_user_max = static_cast<std::size_t>(config.integer("pipelines.per.user.max")),
            .function_slots = static_cast<std::size_t>(config.integer("functions.slots")),
            .make_transformer = std::bind_front(transform::make_transformer, home, home, launcher)};
}

class NodeService final : public daemon::Service {
  public:
    std::vector<web::Route> attach(const daemon::Host& host) override {
        reactor::Reactor& reactor = host.process.reactor;
        pipelines_ =
            &add_service(host.home, pipeline_settings(host.process.config, reactor.ports(CoreId{0}),
                                                      daemon::subprocess_launcher(reactor)));
        return console_routes(host.console);
    }
    Outcome serve() override {
        pipelines_->serve();
        co_return {};
    }

  private:
    pipelines::Service* pipelines_ = nullptr;
};

daemon::ServiceResult configure(daemon::Setup& /*setup*/) {
    return std::make_unique<NodeService>();
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .configure = configure};
}

}  // namespace dlog::pipelines
