#include "autopilot/planner/balance.h"

#include <algorithm>
#include <set>
#include <utility>

#include "autopilot/planner/fixed_topics.h"
#include "base/decimal.h"
#include "base/text.h"

namespace dlog::planner {

namespace {

/// A shorter burst of traffic moves nothing.
constexpr Round kBusyRounds = 12;
/// A node deletes the files of a replica a minute after it has left, so its disk seems fuller.
constexpr Round kDeletionRounds = 12;
/// A move must leave its target this fraction of the mean below its source's former traffic.
constexpr double kTrafficMargin = 0.03;
/// Moves of less than this fraction of the mean traffic, or of a disk, are not worth their cost.
constexpr double kNegligible = 0.0001;
/// Copying a replica costs as much as its traffic gains in this time.
constexpr double kPaybackSeconds = 1800;
constexpr double kReplicaMoveDiscount = 0.25;

bool may_copy(const Model& model) {
    return model.moves < model.settings.moves_max;
}

void spread_over_racks(Model& model) {
    const std::size_t racks = Model::rack_count(model.targets);
    for (Shard& shard : model.shards) {
        if (!may_copy(model)) return;
        const std::size_t used = Model::rack_count(shard.hosts);
        if (!shard.is_movable || used >= std::min(racks, shard.hosts.size())) continue;
        Host& leaving = **std::find_if(shard.hosts.rbegin(), shard.hosts.rend(), [&](Host* host) {
            return std::ranges::count(shard.hosts, host->rack, &Host::rack) > 1;
        });
        Host* const target = model.choose_target(shard, leaving);
        if (target == nullptr || std::ranges::count(shard.hosts, target->rack, &Host::rack) > 0)
            continue;
        model.move_replica(
            Action::kMoveReplica, shard, leaving, *target,
            "its replicas are in " + plural(used, "rack") + " of " + std::to_string(racks));
    }
}

/// Returns true if a node is to be filled. The controller's own planner does that, because it keeps
/// the copysets. It would also move pinned topics.
bool fill_empty_node(Model& model) {
    if (model.mean_replicas < 2 || !model.settings.pinned.empty()) return false;
    for (Host* const host : model.targets) {
        if (host->replica_count > 0 || model.history.round < host->history->next_fill) continue;
        if (model.settings.mode == Mode::kAct)
            host->history->next_fill = model.history.round + kCooldownRounds;
        model.has_own_moves = true;
        model.decisions.push_back(
            {.action = Action::kFillNode,
             .subject = node_text(host->node->id),
             .change = "move its share of the replicas to it",
             .reason = "it has no replicas, and the mean is " + decimal(model.mean_replicas, 0),
             .node = host->node->id});
        return true;
    }
    return false;
}

struct Move {
    Shard* shard = nullptr;
    Host* target = nullptr;
    bool copies = true;
    double score = 0;
};

template <class Load>
std::vector<Host*> targets_by(const Model& model, Load load) {
    std::vector<Host*> sorted = model.targets;
    std::ranges::sort(sorted, {}, [&](const Host* host) { return std::pair(load(host), host); });
    return sorted;
}

Move best_disk_move(const Model& model, const Host& source) {
    const auto targets = targets_by(model, [](const Host* host) { return host->disk(); });
    const bool is_full = source.disk() > model.settings.disk_full;
    Move best{.score = kNegligible * static_cast<double>(source.node->total_bytes)};
    for (Shard* const shard : source.shards) {
        const double size = shard->size_bytes();
        if (!shard->is_movable || size <= best.score) continue;
        const auto target = std::ranges::find_if(targets, [&](const Host* host) {
            return host->disk(size) <= source.disk(-size) && model.accepts(*shard, source, *host) &&
                   (is_full || host->traffic + shard->traffic_on(source) <= model.traffic_limit);
        });
        if (target != targets.end()) best = {shard, *target, true, size};
    }
    return best;
}

void balance_disks(Model& model) {
    for (Host* const source : targets_by(model, [](const Host* host) { return -host->disk(); })) {
        const Round drained_in = source->history->drained_in;
        if (drained_in > 0 && model.history.round < drained_in + kDeletionRounds) continue;
        const std::string reason = "the disk of " + node_text(source->node->id) + " is " +
                                   percent_text(source->disk()) + " full, and the mean is " +
                                   percent_text(model.mean_disk);
        while (source->disk() > model.disk_limit && may_copy(model)) {
            const Move move = best_disk_move(model, *source);
            if (move.shard == nullptr) {
                if (source->disk() > model.settings.disk_full && !source->shards.empty())
                    model.block(node_text(source->node->id),
                                "add a node or disk space, or shorten retention",
                                reason + "; no replica can move to another node now");
                break;
            }
            model.move_replica(Action::kMoveReplica, *move.shard, *source, *move.target, reason);
        }
    }
}

Move best_traffic_move(const Model& model, const Host& source, bool may_transfer) {
    const auto targets = targets_by(model, [](const Host* host) { return host->traffic; });
    // Returns half of the decrease in the sum of the squared loads, or 0 for a useless move.
    const auto gain = [&](const Host& target, double traffic) {
        const double gap = source.traffic - target.traffic - traffic;
        const bool is_useful = gap >= kTrafficMargin * model.mean_traffic &&
                               traffic >= kNegligible * model.mean_traffic;
        return is_useful ? traffic * gap : 0;
    };
    Move best;
    for (Shard* const shard : source.shards) {
        if (!shard->is_movable) continue;
        for (Host* const follower : shard->hosts) {
            if (!may_transfer || shard->hosts.front() != &source) break;
            const double score = gain(*follower, shard->leader_traffic);
            if (score > best.score) best = {shard, follower, false, score};
        }
        if (!may_copy(model)) continue;
        const double traffic = shard->traffic_on(source);
        const double discount =
            kReplicaMoveDiscount / (1 + shard->size_bytes() / (traffic * kPaybackSeconds));
        for (Host* const target : targets) {
            // The targets are sorted, so no later one scores higher.
            const double score = discount * gain(*target, traffic);
            if (score <= best.score) break;
            if (model.accepts(*shard, source, *target)) best = {shard, target, true, score};
        }
    }
    return best;
}

void report_hot_partition(Model& model, const Host& host) {
    for (const Shard* const shard : host.shards) {
        const double traffic = shard->traffic_on(host);
        if (shard->hosts.front() != &host || traffic <= model.traffic_limit) continue;
        model.block(partition_text(*shard->topic, shard->number),
                    "spread its keys over more partitions",
                    "its leader has " + rate_text(traffic) +
                        " of traffic for it alone, and the mean of the nodes is " +
                        rate_text(model.mean_traffic));
    }
}

void balance_traffic(Model& model) {
    std::set<const Host*> exhausted;
    std::size_t transfers = 0;
    while (transfers < model.settings.moves_max || may_copy(model)) {
        Host* source = nullptr;
        for (Host* const host : model.targets) {
            if (host->traffic <= model.traffic_limit || exhausted.contains(host) ||
                host->history->busy_rounds < kBusyRounds)
                continue;
            if (source == nullptr || host->traffic > source->traffic) source = host;
        }
        if (source == nullptr) return;
        const Move move = best_traffic_move(model, *source, transfers < model.settings.moves_max);
        if (move.shard == nullptr) {
            exhausted.insert(source);
            report_hot_partition(model, *source);
            continue;
        }
        std::string reason = node_text(source->node->id) + " has " + rate_text(source->traffic) +
                             " of traffic, " + decimal(source->traffic / model.mean_traffic, 2) +
                             " times the mean, and " + node_text(move.target->node->id) + " has " +
                             rate_text(move.target->traffic);
        if (move.copies) {
            model.move_replica(Action::kMoveReplica, *move.shard, *source, *move.target,
                               std::move(reason));
        } else {
            model.move_leader(*move.shard, *move.target, std::move(reason));
            ++transfers;
        }
    }
}

}  // namespace

std::string reason_to_pause(const Model& model) {
    for (const Host& host : model.hosts) {
        const Node& node = *host.node;
        const std::string name = node_text(node.id);
        const Health health = host.history->health;
        if (health == Health::kLost || (node.is_draining && host.replica_count == 0)) continue;
        if (health == Health::kFlapping) return name + " is flapping";
        if (health == Health::kDown) return name + " is down";
        if (node.is_draining) return name + " is draining";
        if (node.is_filling) return name + " is filling";
        if (!node.has_report) return name + " has not reported its load yet";
    }
    if (model.history.calm_rounds >= kWindowRounds) return {};
    return "the load is measured for " +
           plural(kWindowRounds - model.history.calm_rounds, "more round") +
           ", because the nodes or the controller have changed";
}

void balance(Model& model) {
    if (model.targets.size() < 2) return;
    spread_over_racks(model);
    if (fill_empty_node(model) && model.settings.mode == Mode::kAct) return;
    balance_disks(model);
    // Without this, the preferred leaders say nothing about the nodes' traffic.
    if (!model.settings.has_preferred_leaders) return;
    balance_traffic(model);
    spread_and_gather(model);
}

}  // namespace dlog::planner
