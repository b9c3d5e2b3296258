#include "control/membership.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "base/log.h"
#include "control/cluster_side.h"
#include "control/controller.h"
#include "metadata/nodes.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/data_directory.h"
#include "port/clock.h"
#include "replicas/cluster.h"
#include "replicas/member.h"
#include "replicas/partition_owner.h"

namespace dlog::control {

using port::Task;
using replicas::ReplicaPtr;

namespace {

constexpr Duration kMembershipInterval = milliseconds(500);
constexpr Duration kJoinPoll = milliseconds(20);
constexpr Duration kJoinLogInterval = seconds(5);

/// Connects to newly registered nodes. Addresses configured at startup take precedence over those
/// in the metadata.
Task<void> meet_nodes(node::Core* home) {
    std::map<NodeId, port::Endpoint> other_nodes;
    for (const auto& [id, node] : home->shared.controller->state().nodes()) {
        if (node.peer_port == 0 || home->config.cluster_nodes.contains(id)) continue;
        other_nodes.emplace(id, port::Endpoint{.host = node.peer_host,
                                               .port = static_cast<std::uint16_t>(node.peer_port)});
    }
    peers::Mesh& mesh = home->shared.cluster->mesh();
    for (const auto& [id, address] : other_nodes) {
        const auto known = mesh.others().find(id);
        if (known != mesh.others().end() && known->second == address) continue;
        co_await mesh.meet(id, address);
    }
}

bool is_core_refilling(node::Core& core) {
    return core.view == nullptr || core.cluster_side->keeper().is_opening() ||
           core.shared.cluster->at(core.id()).replicas().are_refilling();
}

/// Clears and persists the node's rebuild flag. Changes nothing if the data directory cannot be
/// written.
Task<void> end_refill(node::Core* home) {
    node::NodeMeta meta = home->shared.dir.meta;
    meta.is_refilling = false;
    if (!co_await node::write_node_meta(home->ports, home->config.data_dir, std::move(meta)))
        co_return;
    home->shared.dir.meta.is_refilling = false;
    co_await home->shared.cluster->refilled();
    home->ports.log.info("rebuilt all replicas in the new data directory", {});
}

/// Ends the rebuild once every replica has recovered its lost data. Replicas created later start
/// normally.
Task<void> look_at_refill(node::Core* home) {
    for (node::Core* const core : home->shared.cores) {
        if (co_await node::on(home, core, is_core_refilling)) co_return;
    }
    co_await end_refill(home);
}

/// Moves the controller quorum one step towards the desired voters. `mark` is the high watermark at
/// the previous check, which new voters must have reached.
void look_at_controllers(node::Core& home, replicas::Replica& replica, Offset& mark) {
    update_learners(home, replica);
    const consensus::Configuration& present = replica.group().history().configuration();
    if (present.is_joint() || !replica.partition()->leadership().knows_committed) return;
    const std::vector<NodeId> voters = present.nodes();
    const metadata::State& state = home.shared.controller->state();
    // Nodes lost before an unclean recovery must not prevent other nodes from becoming controllers.
    std::vector<NodeId> absent;
    for (const auto& [id, node] : state.nodes()) {
        if (home.shared.dir.meta.rescue.count > 0 && !replica.is_live(id)) absent.push_back(id);
    }
    std::vector<NodeId> wanted = metadata::choose_controllers(state, voters, absent);
    const Offset had_to_have = std::exchange(mark, replica.partition()->high_watermark());
    if (wanted == voters) return;
    std::vector<NodeId> newcomers;
    std::ranges::set_difference(wanted, voters, std::back_inserter(newcomers));
    const bool have_caught_up = std::ranges::all_of(
        newcomers, [&](NodeId node) { return replica.is_held_by(node, had_to_have); });
    if (have_caught_up) replica.change_voters(std::move(wanted), 0);
}

}  // namespace

void update_catch_up_rate(node::Core& home) {
    const auto rate = node::integer_setting(home.view->broker_effective(), node::kCatchUpSetting);
    const auto& throttle = home.shared.move_throttle;
    home.shared.catch_up.set(!rate && home.ports.clock.now() < throttle.until
                                 ? throttle.bytes_per_second
                                 : static_cast<double>(rate.value_or(INT64_MAX)));
}

Task<void> end_refill_if_new(node::Core* home) {
    const ReplicaPtr replica =
        home->shared.cluster->at(home->id()).replicas().find(replicas::kMetadataGroup);
    const Controller& controller = *home->shared.controller;
    port::Clock& clock = home->ports.clock;
    Instant next_log = clock.now() + kJoinLogInterval;
    while (home->shared.dir.meta.is_refilling) {
        if (!co_await home->stopping.pause_for(clock, kJoinPoll)) break;
        if (controller.state().nodes().contains(home->config.node_id)) break;
        // This version may be unable to read the rest of the log. Registration will then fail with
        // the reason.
        if (controller.state().feature_level() > home->config.feature_level) break;
        const auto& group = replica->group();
        const bool is_current = !group.is_refilling() && group.commit().term == group.term() &&
                                controller.folded() >= group.commit().end;
        if (is_current) co_await end_refill(home);
        if (clock.now() < next_log) continue;
        home->ports.log.info("waiting to copy the cluster metadata: all controllers must be up");
        next_log = clock.now() + kJoinLogInterval;
    }
}

void watch_neighbours(node::Core& home, const node::MetadataSnapshot& view) {
    std::set<NodeId> close = view.neighbours();
    replicas::Cluster& cluster = *home.shared.cluster;
    const ReplicaPtr metadata = cluster.at(home.id()).replicas().find(replicas::kMetadataGroup);
    if (metadata != nullptr) {
        const consensus::Configuration& voters = metadata->group().history().configuration();
        const std::vector<NodeId> controllers = voters.nodes();
        if (voters.find(home.config.node_id) != nullptr) {
            close.insert(controllers.begin(), controllers.end());
        }
    }
    cluster.mesh().set_close(std::vector(close.begin(), close.end()));
}

void update_learners(node::Core& home, replicas::Replica& metadata_replica) {
    std::vector<NodeId> learners;
    for (const auto& [node, address] : home.shared.cluster->mesh().others()) {
        const auto& configuration = metadata_replica.group().history().configuration();
        if (configuration.find(node) == nullptr) learners.push_back(node);
    }
    metadata_replica.set_learners(std::move(learners));
}

Task<void> run_membership(node::Core* home) {
    const port::Gate::Hold hold = home->work.enter();
    port::Clock& clock = home->ports.clock;
    Offset mark;
    while (co_await home->stopping.pause_for(clock, kMembershipInterval)) {
        co_await meet_nodes(home);
        update_catch_up_rate(*home);
        watch_neighbours(*home, *home->view);
        if (home->shared.dir.meta.is_refilling) co_await look_at_refill(home);
        const ReplicaPtr replica =
            home->shared.cluster->at(home->id()).replicas().find(replicas::kMetadataGroup);
        if (replica != nullptr && replica->partition()->leadership().is_here) {
            look_at_controllers(*home, *replica, mark);
        }
    }
}

}  // namespace dlog::control
