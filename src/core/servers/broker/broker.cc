#include "broker/broker.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <string_view>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/result.h"
#include "broker/parts.h"
#include "consensus/raft/unclean_recovery_rules.h"
#include "control/cluster_metrics.h"
#include "control/cluster_side.h"
#include "control/controller.h"
#include "control/controller_calls.h"
#include "control/controller_recovery.h"
#include "control/membership.h"
#include "control/preferred_leader_delay.h"
#include "control/replica_rebalancer.h"
#include "control/replica_repair.h"
#include "guard/core_guard.h"
#include "guard/listen.h"
#include "kafka/api_table.h"
#include "kafka/discovery.h"
#include "kafka/gateway.h"
#include "kafka/internal_net.h"
#include "kafka/internal_produce.h"
#include "metadata/settings/tiering.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/disk_reserve.h"
#include "node/health.h"
#include "node/metric_sums.h"
#include "node/metrics.h"
#include "node/parts.h"
#include "partition/cleaner_budget.h"
#include "partition/hybrid_clock.h"
#include "port/clock.h"
#include "port/disk.h"
#include "port/disk_failure.h"
#include "port/entropy.h"
#include "replicas/cluster.h"

namespace dlog::broker {

struct Broker::Impl {
    node::NodeConfig config;
    std::optional<node::Reserve> reserve;
    std::vector<std::unique_ptr<node::ReservedDisk>> disks;  ///< indexed by core
    node::NodeShared shared;
    guard::NodeGuard node_guard;
    /// Each core owns its components, which use all members declared above.
    std::vector<std::unique_ptr<node::Core>> cores;
    std::unique_ptr<control::Controller> controller;
    /// The next members are used only in a cluster. `cluster_sides` is indexed by core.
    std::vector<std::unique_ptr<control::ClusterSide>> cluster_sides;
    std::vector<port::Ports> peer_ports;
    std::unique_ptr<replicas::Cluster> cluster;
    std::atomic<bool> is_ready{false};
    bool is_started = false;
    bool has_new_directory = false;  ///< It has joined a cluster at this start.

    [[nodiscard]] node::Core& controller_core() { return *cores[node::kControllerCore.value]; }
};

namespace {

/// The maximum time that shutdown waits for leadership transfers to other nodes.
constexpr Duration kLeadershipTransferMax = seconds(5);

void start_shard(node::Core& core) {
    if (core.cluster_side != nullptr) {
        core.shard.set_other_replicas(core.cluster_side->other_replicas());
        core.shard.set_settings_check([&core] { return node::has_metadata_lease(core); });
    }
    core.shard.start();
}

port::Task<std::expected<void, std::string>> restore_clocks(node::Core* home) {
    DLOG_CO_TRY_ASSIGN(const auto clocks,
                       co_await partition::read_clocks(home->ports, home->config.data_dir));
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core,
                          [&](node::Core& there) { there.shard.hybrid_clock().restore(clocks); });
    }
    co_return {};
}

port::Task<void> stop_keeping(node::Core& core) {
    co_await core.cluster_side->preferred_leaders().stop();
    co_await core.cluster_side->keeper().stop();
}

port::Task<void> stop_shard(node::Core& core) {
    core.view.reset();
    co_await core.shard.stop();
}

}  // namespace

Broker::Broker(std::span<const port::Ports> cores, node::NodeConfig config, AddParts add_more,
               Nets nets)
    : impl_(std::make_unique<Impl>()) {
    DLOG_ASSERT(!cores.empty() && (nets.peers.empty() || nets.peers.size() == cores.size()));
    DLOG_ASSERT(nets.encrypting.empty() || nets.encrypting.size() == cores.size());
    impl_->config = std::move(config);
    if (impl_->config.tier != nullptr) {
        impl_->config.settings[std::string(metadata::kRemoteSystemSetting)] = "true";
    }
    auto names = access::CertificateNames::parse(impl_->config.certificate_name_rules);
    DLOG_ASSERT(names.has_value(), impl_->config.certificate_name_rules);
    impl_->node_guard.names = *std::move(names);
    impl_->shared.cleaner_budget = std::make_shared<partition::CleanerBudget>(
        impl_->config.cleaner_map_bytes, impl_->config.cleaner_bytes_per_second,
        static_cast<std::uint32_t>(cores.size()));
    impl_->reserve.emplace(impl_->config.data_dir);
    for (const port::Ports& given : cores) {
        impl_->disks.push_back(std::make_unique<node::ReservedDisk>(given, *impl_->reserve));
        const port::Ports ports{.clock = given.clock,
                                .disk = *impl_->disks.back(),
                                .net = given.net,
                                .spawn = given.spawn,
                                .entropy = given.entropy,
                                .log = given.log};
        impl_->cores.push_back(std::make_unique<node::Core>(ports, impl_->config, impl_->shared));
        impl_->shared.cores.push_back(impl_->cores.back().get());
        const std::size_t number = impl_->peer_ports.size();
        port::Net& peer_net = nets.peers.empty() ? ports.net : *nets.peers[number];
        impl_->peer_ports.push_back({.clock = ports.clock,
                                     .disk = ports.disk,
                                     .net = peer_net,
                                     .spawn = ports.spawn,
                                     .entropy = ports.entropy,
                                     .log = ports.log});
    }
    impl_->controller = std::make_unique<control::Controller>(impl_->controller_core());
    impl_->shared.controller = impl_->controller.get();
    for (node::Core* const core : impl_->shared.cores) {
        port::Net* const encrypting =
            nets.encrypting.empty() ? nullptr : nets.encrypting[core->id().value];
        add_parts(*core, impl_->node_guard, encrypting, add_more);
    }
}

Broker::~Broker() = default;

namespace {

/// A new leader that is not active after this multiple of `activation.ms` steps down, so that
/// another replica can try.
constexpr std::int64_t kActivationTimeoutFactor = 7;
/// Limits how many Raft terms a restart may skip. A replica that missed an unclean recovery can
/// then restart ten times before it reaches the terms that the recovery uses.
constexpr std::int32_t kRestartSkipMax = consensus::raft::kRecoveryTermGap / 10;

/// A restarted standalone node uses the current second as its epoch. Waits until that second has
/// passed, so that the next start gets a later epoch even from an old copy of the data directory.
port::Task<void> outlast_epoch(port::Clock* clock, LeaderEpoch epoch) {
    const Timestamp now = clock->wall_now();
    if (node::first_epoch(now) != epoch) co_return;
    co_await port::sleep_for(*clock, milliseconds(1000 - now.ms % 1000));
}

/// Derives the Raft and failure detector timings from the detection, election and activation
/// settings.
replicas::Config cluster_config(const node::NodeConfig& node, Timestamp now) {
    replicas::Config config{.self = node.node_id,
                            .nodes = node.cluster_nodes,
                            .listen = node.cluster_listen,
                            .data_dir = node.data_dir};
    if (config.listen.port == 0) config.listen = node.cluster_nodes.at(node.node_id);
    config.failure_detector.support = node.failure_detection;
    config.failure_detector.heartbeat_interval = Duration{node.failure_detection.ns / 5};
    config.groups.election_stagger = Duration{node.election.ns * 2 / 5};
    config.groups.election_retry = Duration{node.election.ns * 3 / 4};
    config.groups.activation = node.activation * kActivationTimeoutFactor;
    config.groups.restart_skip = static_cast<std::int32_t>(now.ms % kRestartSkipMax);
    config.groups.clock_term = node::first_epoch(now);
    config.yields_for = control::kClientBackoff;
    return config;
}

replicas::Introduction introduction_of(const node::NodeConfig& config, const node::NodeMeta& meta,
                                       bool was_standalone) {
    replicas::Introduction own{
        .dir_id = meta.cluster_id, .members = meta.members, .is_refilling = meta.is_refilling};
    if (const auto member = meta.members.find(config.node_id); member != meta.members.end()) {
        own.dir_id = member->second;
        own.cluster_id = node::ClusterName{meta.cluster_id, meta.rescue}.text();
    }
    if (was_standalone) own.members = {{config.node_id, own.dir_id}};
    for (const auto& [node, endpoint] : config.cluster_nodes) own.nodes.push_back(node);
    return own;
}

/// A new data directory takes its epoch from the clock. If that clock or its predecessor's was
/// wrong, the cluster rejects the epoch as outdated. Stores `known`, which the next start
/// increments. Returns the message with which the node exits.
port::Task<std::string> raise_epoch(node::Core* home, LeaderEpoch known) {
    node::NodeMeta& meta = home->shared.dir.meta;
    meta.epoch = known;
    const auto written = co_await node::write_node_meta(home->ports, home->config.data_dir, meta);
    if (!written) co_return written.error();
    co_return "An earlier data directory of this node had a later epoch, so the clock was wrong "
              "when one of them was created. The epoch has been corrected: start the node again.";
}

/// Returns this node's registered epoch once the local metadata log has a later one than its own.
port::Task<std::optional<LeaderEpoch>> await_later_epoch(node::Core* home) {
    const Instant deadline = home->ports.clock.now() + seconds(10);
    do {
        const auto& nodes = home->shared.controller->state().nodes();
        const auto own = nodes.find(home->config.node_id);
        if (own != nodes.end() && own->second.epoch > home->shared.dir.meta.epoch)
            co_return own->second.epoch;
    } while (home->ports.clock.now() < deadline &&
             co_await home->stopping.pause_for(home->ports.clock, milliseconds(100)));
    co_return std::nullopt;
}

/// Returns true if the node has topics but no member list. A cluster node writes no log before it
/// knows the members, so such topics were written in standalone mode.
port::Task<std::expected<bool, std::string>> has_run_standalone(node::Core& home) {
    if (!home.shared.dir.meta.members.empty()) co_return false;
    const std::string path = home.config.data_dir + "/topics";
    const auto topics = co_await home.ports.disk.list(path);
    if (topics) co_return !topics->empty();
    if (topics.error() == port::DiskError::kNotFound) co_return false;
    co_return std::unexpected(port::disk_failure("Cannot read", path, topics.error()) + ".");
}

}  // namespace

/// Discovers the other nodes. Returns once this node is a cluster member and its data directory
/// records that.
port::Task<std::expected<void, std::string>> Broker::join_cluster() {
    Impl& self = *impl_;
    DLOG_CO_TRY_ASSIGN(const bool was_standalone,
                       co_await has_run_standalone(self.controller_core()));
    std::vector<replicas::CoreParts> parts;
    for (const auto& core : self.cores) {
        self.cluster_sides.push_back(std::make_unique<control::ClusterSide>(*core));
        core->cluster_side = self.cluster_sides.back().get();
        parts.push_back({.ports = &self.peer_ports[core->id().value],
                         .shard = &core->shard,
                         .user = core->cluster_side});
    }
    node::NodeMeta& meta = self.shared.dir.meta;
    replicas::Config config =
        cluster_config(self.config, self.controller_core().ports.clock.wall_now());
    config.catch_up = &self.shared.catch_up;
    self.cluster = std::make_unique<replicas::Cluster>(
        std::move(parts), std::move(config), static_cast<std::uint64_t>(meta.epoch.value),
        introduction_of(self.config, meta, was_standalone));
    self.shared.cluster = self.cluster.get();
    // cancel_start() may have been called before the cluster object existed.
    if (self.controller_core().stopping.is_raised()) self.cluster->give_up();
    auto started = co_await self.cluster->start();
    const LeaderEpoch known(static_cast<std::int32_t>(
        std::min<std::uint64_t>(self.cluster->mesh().known_incarnation(), INT32_MAX - 1)));
    if (!started && meta.members.empty() && known > meta.epoch)
        co_return std::unexpected(co_await raise_epoch(&self.controller_core(), known));
    DLOG_CO_TRY_ASSIGN(replicas::Membership membership, std::move(started));
    self.has_new_directory = meta.members.empty() && !was_standalone;
    if (meta.members.empty()) {
        meta.members = membership.members;
        const auto name = node::ClusterName::parse(membership.cluster_id);
        meta.cluster_id = name.id;
        meta.rescue = name.rescue;
        meta.is_refilling = membership.is_refilling;
        DLOG_CO_TRY(co_await node::write_node_meta(self.controller_core().ports,
                                                   self.config.data_dir, meta));
    }
    self.shared.controllers = membership.controllers;
    co_await self.cluster->joined(std::move(membership));
    co_return {};
}

port::Task<std::expected<void, std::string>> Broker::listen() {
    Impl& self = *impl_;
    node::Core& home = self.controller_core();
    for (const node::Listener& asked : self.config.listeners) {
        node::Listener listener = asked;
        const auto listening =
            co_await guard::listen_on_all_cores<kafka::Gateway>(&home, &listener);
        if (listening) {
            if (listener.advertised.port == 0) listener.advertised.port = listener.listen.port;
            self.shared.listeners.push_back(std::move(listener));
            continue;
        }
        const std::string_view reason = port::net_error_name(listening.error());
        if (!asked.is_for_owner) {
            co_return std::unexpected("Cannot listen on " + asked.listen.text() + ": " +
                                      std::string(reason) + ".");
        }
        // Some file systems do not support Unix sockets, and clients can use other listeners.
        home.ports.log.warn("cannot create the Unix socket for the data directory's owner",
                            {{"listen", asked.listen.text()}, {"reason", reason}});
    }
    co_return {};
}

/// Registers this node with the controller, and brings its metadata up to date.
port::Task<std::expected<void, std::string>> Broker::enroll(Services services) {
    Impl& self = *impl_;
    const port::Endpoint& advertised = self.shared.listeners.front().advertised;
    metadata::RegisterNode registration{.node = self.config.node_id,
                                        .epoch = self.shared.dir.meta.epoch,
                                        .host = advertised.host,
                                        .port = advertised.port,
                                        .cluster_id = self.shared.dir.meta.cluster_id,
                                        .rack = self.config.rack,
                                        .feature_level = self.config.feature_level};
    for (const node::Listener& listener : self.shared.listeners) {
        if (listener.is_for_owner) continue;
        registration.listeners.push_back({.name = listener.name,
                                          .protocol = listener.protocol,
                                          .host = listener.advertised.host,
                                          .port = listener.advertised.port});
    }
    const auto advertise = [&](std::string_view service, const node::Listener& listener) {
        auto entry = kafka::service_entry(service, listener, self.shared.listeners);
        if (entry) registration.listeners.push_back(*std::move(entry));
    };
    if (services.postgres) advertise("postgres", *services.postgres);
    if (services.http) {
        advertise(is_encrypted(services.http->protocol) ? "https" : "http", *services.http);
    }
    for (const node::Listener& listener : services.tunnel) {
        // With the first listener's protocol, `listener_for` never selects this entry.
        registration.listeners.push_back({.name = kafka::tunnel_entry_name(listener.name),
                                          .protocol = self.shared.listeners.front().protocol,
                                          .host = listener.advertised.host,
                                          .port = listener.advertised.port});
    }
    if (self.cluster != nullptr) {
        const port::Endpoint& peer = self.config.cluster_nodes.at(self.config.node_id);
        registration.peer_host = peer.host;
        registration.peer_port = peer.port;
    }
    const control::ControllerReply reply =
        co_await control::register_with_controller(self.controller_core(), std::move(registration));
    if (!reply && reply.error().code == protocol::ErrorCode::kStaleBrokerEpoch &&
        self.has_new_directory) {
        if (const auto known = co_await await_later_epoch(&self.controller_core()))
            co_return std::unexpected(co_await raise_epoch(&self.controller_core(), *known));
    }
    if (!reply) co_return std::unexpected(reply.error().message);
    co_await self.controller->publish_from(*reply);
    co_return {};
}

port::Task<std::expected<void, std::string>> Broker::start(
    std::function<port::Task<Services>()> advertise) {
    Impl& self = *impl_;
    node::Core& home = self.controller_core();
    DLOG_ASSERT(!self.is_started);
    DLOG_CO_TRY_ASSIGN(self.shared.dir, co_await node::open_data_dir(
                                            home.ports, self.config.data_dir,
                                            {.node_id = self.config.node_id,
                                             .is_clustered = !self.config.cluster_nodes.empty(),
                                             .process_id = self.config.process_id}));
    self.is_started = true;
    DLOG_CO_TRY(co_await restore_clocks(&home));
    self.node_guard.meters = std::make_unique<guard::QuotaMeters>(home.ports.entropy.next());
    if (!self.config.cluster_nodes.empty()) DLOG_CO_TRY(co_await join_cluster());
    for (const auto& core : self.cores) co_await node::on(&home, core.get(), start_shard);
    DLOG_CO_TRY(co_await self.controller->open());
    if (self.shared.dir.meta.is_taking_over) DLOG_CO_TRY(co_await control::take_over(&home));
    DLOG_CO_TRY(co_await listen());
    Services services;
    if (advertise) services = co_await advertise();
    if (self.shared.dir.meta.is_refilling) co_await control::end_refill_if_new(&home);
    DLOG_CO_TRY(co_await enroll(std::move(services)));
    if (home.stopping.is_raised())
        co_return std::unexpected("Stopped before the cluster responded.");
    DLOG_CO_TRY(co_await node::start_parts(&home));
    co_await guard::open_acceptors<kafka::Gateway>(&home, &self.shared.listeners);
    if (self.cluster != nullptr) {
        home.ports.spawn.spawn(control::move_replicas(&home));
        home.ports.spawn.spawn(control::run_membership(&home));
        home.ports.spawn.spawn(node::watch_disk(&home));
        for (const auto& each : self.cores) {
            co_await node::on(&home, each.get(), [&](node::Core& core) {
                core.ports.spawn.spawn(control::repair_replicas(
                    &core, &self.cluster_sides[core.id().value]->keeper()));
            });
        }
        self.cluster->mesh().set_phase(consensus::raft::NodePhase::kServing);
    }
    home.ports.spawn.spawn(node::keep_reserve(&home, &*self.reserve));
    self.is_ready = true;
    home.ports.log.info("serving", {{"node", self.config.node_id},
                                    {"listen", self.shared.listeners.front().listen.text()},
                                    {"advertised", self.shared.listeners.front().advertised.text()},
                                    {"epoch", self.shared.dir.meta.epoch},
                                    {"cores", self.cores.size()},
                                    {"topics", self.controller->state().topics().size()},
                                    {"partitions", self.controller->state().partition_count()}});
    co_return {};
}

void Broker::cancel_start() {
    if (impl_->is_ready) return;
    node::Core& home = impl_->controller_core();
    home.stopping.raise();
    if (impl_->cluster != nullptr) impl_->cluster->give_up();
}

port::Task<void> Broker::stop() {
    Impl& self = *impl_;
    node::Core& home = self.controller_core();
    const bool was_ready = self.is_ready.exchange(false);
    if (!self.is_started) co_return;
    // From now on, other nodes neither transfer leadership to this node nor treat its shutdown as a
    // failure.
    if (self.cluster != nullptr) {
        self.cluster->mesh().set_phase(consensus::raft::NodePhase::kStopping);
    }
    if (self.cluster != nullptr && was_ready) {
        co_await self.cluster->hand_over(home.ports.clock.now() + kLeadershipTransferMax);
    }
    co_await node::stop_parts(&home);
    for (const auto& core : self.cores) {
        co_await node::on(&home, core.get(),
                          [](node::Core& there) { return node::end_work(&there); });
    }
    co_await self.controller->close();
    for (const auto& core : self.cores) {
        if (core->cluster_side != nullptr) co_await node::on(&home, core.get(), stop_keeping);
    }
    if (self.cluster != nullptr) co_await self.cluster->stop();
    for (const auto& core : self.cores) co_await node::on(&home, core.get(), stop_shard);
    if (self.cluster != nullptr) co_await self.cluster->stop_journals();
    co_await control::save_missed_recovery(&home);
    if (self.cluster == nullptr) {
        co_await outlast_epoch(&home.ports.clock, self.shared.dir.meta.epoch);
    }
    self.shared.dir.lock.reset();
    self.is_started = false;
    home.ports.log.info("stopped", {{"node", self.config.node_id}});
}

const std::vector<node::Core*>& Broker::cores() const {
    return impl_->shared.cores;
}

std::unique_ptr<port::Net> Broker::inner_net(CoreId core, access::Caller caller) {
    return std::make_unique<kafka::InternalNet>(impl_->cores.at(core.value)->part<kafka::Gateway>(),
                                                std::move(caller));
}

port::Task<node::InternalAppended> Broker::append(CoreId core, node::InternalAppend* wanted) {
    return kafka::produce_inner(impl_->cores.at(core.value).get(), wanted);
}

bool Broker::is_ready() const {
    return impl_->is_ready;
}

const std::vector<node::Listener>& Broker::listeners() const {
    return impl_->shared.listeners;
}

port::Task<std::string> Broker::metrics_text() {
    Impl& self = *impl_;
    node::Core& home = self.controller_core();
    node::CoreMetrics requests;
    node::MetricSums sums;
    for (const auto& core : self.cores) {
        co_await node::on(&home, core.get(), [&](node::Core& there) {
            requests.add(there.metrics);
            node::measure_shard(there.shard.metrics(), sums);
            for (const auto& part : there.parts.all()) part->measure(sums);
        });
    }
    std::string text = node::render_metrics(requests, kafka::api_names()) + sums.text();
    if (self.cluster != nullptr) {
        text += control::render_cluster_metrics(co_await control::read_cluster_metrics(home));
    }
    co_return text;
}

}  // namespace dlog::broker
