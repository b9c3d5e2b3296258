/// Registers tiered storage and its Iceberg tables with the node.
#include "daemon/feature.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/result.h"
#include "daemon/cloud_launcher.h"
#include "daemon/encryption.h"
#include "node/core.h"
#include "node/tier_settings.h"
#include "objects/location.h"
#include "objects/open.h"
#include "port/spawn.h"
#include "reactor/reactor.h"
#include "sqlnode/engine_command.h"
#include "sqlnode/service.h"
#include "tiers/node/coordinator/segment_lists.h"
#include "tiers/node/iceberg_route.h"
#include "tiers/node/manager/tier_manager.h"
#include "tiers/node/manager/tier_store.h"
#include "tiers/node/publisher/publisher.h"
#include "tiers/node/reader/tier_reader.h"
#include "tiers/node/recovery/source_follower.h"
#include "tiers/node/settings.h"

namespace dlog::tiers {

namespace {

void add_parts(node::Core& core) {
    objects::Store* const store = core.parts.add<tiermanager::TierStore>(core).get();
    core.parts.add<tiercoordinator::SegmentLists>(core).set_store(store);
    core.parts.add<tierreader::TierReader>(core, store);
    core.parts.add_as<node::Tiering, tiermanager::TierManager>(core);
    core.parts.add<tierrecovery::SourceFollower>(core);
}

daemon::ConfigResult<void> set_tier(const daemon::Config& config, node::NodeConfig& node) {
    if (!config.is_set("tier.url")) return {};
    if (const auto valid = objects::check_location(config.text("tier.url")); !valid) {
        return unexpected(
            daemon::ConfigError{"tier.url: " + valid.error().text + "; " + valid.error().hint});
    }
    const auto bytes = [&](std::string_view key) {
        return static_cast<std::uint64_t>(config.integer(key));
    };
    node.tier = std::make_shared<const node::TierSettings>(
        node::TierSettings{.url = config.text("tier.url"),
                           .cache_bytes = bytes("tier.cache.bytes"),
                           .segment_bytes = bytes("tier.segment.bytes"),
                           .segment_age = milliseconds(config.integer("tier.segment.ms")),
                           .upload_bytes_per_second = bytes("tier.upload.bytes.per.second"),
                           .delete_delay = milliseconds(config.integer("tier.delete.delay.ms")),
                           .orphan_age = milliseconds(config.integer("tier.orphan.age.ms")),
                           .interval = milliseconds(config.integer("tier.interval.ms")),
                           .followers_verify = config.text("tier.verify.replicas") == "all"});
    return {};
}

/// Opens the object store on each core, without contacting it.
port::Task<objects::Result<void>> open_tier(const daemon::Process* process, node::NodeConfig* node,
                                            std::shared_ptr<objects::CloudProcess> clouds) {
    port::Ports& home = process->reactor.ports(CoreId{0});
    const std::string master_keys = daemon::master_keys_for(process->config, "tier");
    const objects::OpenOptions options{.clouds = clouds.get(), .state_dir = node->data_dir};
    const auto stores = std::make_shared<std::vector<objects::StorePtr>>();
    std::shared_ptr<atrest::KeyStore> keys;
    for (CoreId core{0}; core.value < process->reactor.core_count(); ++core.value) {
        port::Ports& ports = process->reactor.background_ports(core);
        co_await port::hop(home.spawn, core);
        auto store = co_await objects::open_store(ports, node->tier->url,
                                                  objects::process_environment(), options);
        co_await port::hop(ports.spawn, CoreId{0});
        if (!store) co_return unexpected(std::move(store.error()));
        const std::shared_ptr<objects::Store> plain = *std::move(store);
        if (keys == nullptr) {
            DLOG_CO_TRY_ASSIGN(keys, daemon::open_key_store(home, plain, master_keys));
        }
        stores->push_back(daemon::with_encryption(ports, plain, keys));
    }
    node::TierSettings settings = *node->tier;
    // The stores refer to `clouds`, and may outlive the service.
    settings.make_store = [clouds, stores](const port::Ports& ports) {
        return std::move(stores->at(ports.spawn.core().value));
    };
    node->tier = std::make_shared<const node::TierSettings>(std::move(settings));
    co_return objects::Result<void>();
}

publisher::Settings publisher_settings(const daemon::Config& config) {
    return {.commit_interval = milliseconds(config.integer("iceberg.commit.interval.ms")),
            .snapshot_retention = milliseconds(config.integer("iceberg.snapshot.retention.ms"))};
}

class NodeService final : public daemon::Service {
  public:
    Outcome open(const daemon::Process* process, node::NodeConfig* node) override {
        if (node->tier == nullptr) co_return {};
        port::Ports& home = process->reactor.ports(CoreId{0});
        clouds_ = std::make_shared<objects::CloudProcess>(home, daemon::cloud_launcher(home));
        const auto opened = co_await open_tier(process, node, clouds_);
        if (opened) co_return {};
        const objects::Error& error = opened.error();
        co_return unexpected("cannot open the object store in tier.url: " + error.text +
                             (error.hint.empty() ? "" : "; " + error.hint));
    }
    std::vector<web::Route> attach(const daemon::Host& host) override {
        publisher_ = &publisher::add_publisher(host.home, publisher_settings(host.process.config),
                                               sqlnode::internal_access(host.node),
                                               host.find<sqlnode::Service>().engines());
        const std::string dir = sqlnode::iceberg_dir(host.home.config.data_dir);
        return {iceberg_route(host.home, dir, "GET"), iceberg_route(host.home, dir, "POST"),
                iceberg_route(host.home, dir, "DELETE")};
    }
    Outcome serve() override {
        publisher_->serve();
        co_return {};
    }
    port::Task<void> cancel() override {
        // Stopping the process fails its calls, for which the node would otherwise wait.
        if (clouds_ != nullptr) co_await clouds_->stop();
        if (publisher_ != nullptr) publisher_->interrupt();
    }

  private:
    std::shared_ptr<objects::CloudProcess> clouds_;  ///< Null without a `tier.url`.
    publisher::Publisher* publisher_ = nullptr;
};

daemon::ServiceResult configure(daemon::Setup& setup) {
    DLOG_TRY(set_tier(setup.config, setup.node));
    return std::make_unique<NodeService>();
}

}  // namespace

daemon::Feature node_feature() {
    return {.settings = feature_settings, .add_parts = add_parts, .configure = configure};
}

}  // namespace dlog::tiers
