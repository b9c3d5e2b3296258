#include "autopilot/planner/repair.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "base/joined.h"
#include "base/text.h"

namespace dlog::planner {

namespace {

/// Repairs may exceed `Settings::moves_max` by this factor, because data is at risk meanwhile.
constexpr std::size_t kRepairFactor = 10;
/// A repair that the controller has rejected is repeated after this long.
constexpr Round kRetryRounds = 6;

bool is_lost(const Host* host) {
    return host->history->health == Health::kLost;
}

std::string loss_text(const Host& host, Instant now) {
    return node_text(host.node->id) + " has been down for " +
           std::to_string((now - *host.history->down_since).ms() / 1000) + " s";
}

/// The numbers of one node's replicas that cannot be replaced.
struct Unrepaired {
    std::size_t without_quorum = 0;
    std::size_t without_target = 0;
    std::size_t recovering = 0;
};

void report(Model& model, const Host& host, const Unrepaired& left, Instant now) {
    const std::string subject = node_text(host.node->id);
    if (left.without_quorum > 0) {
        model.block(subject, "start the node, or see `dlog cluster recover --dry-run`",
                    loss_text(host, now) + ", and without it there is no write quorum for " +
                        plural(left.without_quorum, "partition"));
    }
    if (left.recovering > 0) {
        model.block(subject, "start the node, or run `dlog cluster remove`",
                    loss_text(host, now) + ", and after an unclean recovery it is awaited by " +
                        plural(left.recovering, "partition"));
    }
    if (left.without_target > 0) {
        model.block(subject, "start or replace the node, or add one",
                    loss_text(host, now) + ", and no other healthy node has disk space for " +
                        plural(left.without_target, "replica") + " and none of the same partition");
    }
}

}  // namespace

void repair_replicas(Model& model, Instant now) {
    std::vector<std::pair<std::ptrdiff_t, Shard*>> damaged;
    for (Shard& shard : model.shards) {
        const std::ptrdiff_t lost = std::ranges::count_if(shard.hosts, is_lost);
        if (lost > 0) damaged.emplace_back(std::ssize(shard.hosts) - lost, &shard);
    }
    std::ranges::sort(damaged);
    const std::size_t moves_max = kRepairFactor * model.settings.moves_max;
    std::map<const Host*, Unrepaired> left;
    for (const auto& [remaining, shard] : damaged) {
        const Partition& partition = *shard->partition;
        Host& lost = **std::ranges::find_if(shard->hosts, is_lost);
        const auto added = std::ranges::find_if(shard->hosts, [&](const Host* host) {
            return is_lost(host) &&
                   std::ranges::count(partition.former_replicas, host->node->id) == 0;
        });
        const Round moved_in = shard->history->moved_in;
        const bool may_start = model.decisions.size() < moves_max &&
                               (moved_in == 0 || model.history.round >= moved_in + kRetryRounds);
        if (!partition.can_commit) {
            ++left[&lost].without_quorum;
        } else if (partition.is_recovering) {
            ++left[&lost].recovering;
        } else if (partition.is_moving()) {
            if (may_start && added != shard->hosts.end())
                model.cancel_move(*shard, loss_text(**added, now) + ", so the move cannot finish");
        } else if (may_start && model.moves < moves_max) {
            if (Host* const target = model.choose_target(*shard, lost)) {
                model.move_replica(Action::kReplaceReplica, *shard, lost, *target,
                                   loss_text(lost, now));
            } else {
                ++left[&lost].without_target;
            }
        }
    }
    for (const auto& [host, counts] : left) report(model, *host, counts, now);
}

void repair_controllers(Model& model, Instant now) {
    const auto lost = std::ranges::find_if(
        model.hosts, [](const Host& host) { return host.node->is_controller && is_lost(&host); });
    if (lost == model.hosts.end()) return;
    std::vector<NodeId> present;
    std::vector<NodeId> wanted;
    std::map<std::size_t, std::size_t> by_rack;
    for (const Host& host : model.hosts) {
        if (!host.node->is_controller) continue;
        present.push_back(host.node->id);
        if (&host == &*lost) continue;
        wanted.push_back(host.node->id);
        ++by_rack[host.rack];
    }
    const Host* best = nullptr;
    for (const Host* const host : model.targets) {
        if (host->node->is_controller || !host->node->has_metadata) continue;
        if (best == nullptr || by_rack[host->rack] < by_rack[best->rack]) best = host;
    }
    if (best == nullptr) return;
    wanted.push_back(best->node->id);
    std::ranges::sort(wanted);
    model.decisions.push_back(
        {.action = Action::kReplaceController,
         .subject = node_text(lost->node->id),
         .change = "controllers " + joined(present, ",") + " to " + joined(wanted, ","),
         .reason = loss_text(*lost, now),
         .nodes = std::move(wanted)});
}

}  // namespace dlog::planner
