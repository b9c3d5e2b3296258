#include "autopilot/planner/fixed_topics.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/decimal.h"
#include "base/system_topics.h"

namespace dlog::planner {

namespace {

/// A core is overloaded if it has this multiple of a topic's mean traffic per core.
constexpr double kCoreSkewMax = 1.5;
/// Skew does no harm while every core of a node is busy for less than this fraction of the time.
constexpr double kCoreBusyMin = 0.5;

/// The partitions of one topic.
using Shards = std::span<Shard>;

/// One topic's traffic on each core. A topic's partitions are on successive cores of a node
/// (replicas/partition_owner.h), so a partition changes its core only by changing its node.
class CoreTraffic {
  public:
    explicit CoreTraffic(Shards shards) {
        for (const Shard& shard : shards) count(shard, 1);
    }

    /// Returns the topic's traffic on the core that has, or would have, `shard` on `host`.
    double& at(const Host& host, const Shard& shard) {
        return traffic_[{&host, static_cast<std::size_t>(shard.number) % core_count(host)}];
    }
    /// Adds the shard's traffic, or with a sign of -1 removes it.
    void count(const Shard& shard, int sign) {
        for (const Host* const host : shard.hosts) {
            at(*host, shard) += sign * shard.traffic_on(*host);
            total_ += sign * shard.traffic_on(*host);
        }
    }
    [[nodiscard]] double mean(const std::vector<Host*>& hosts) const {
        std::size_t cores = 0;
        for (const Host* const host : hosts) cores += core_count(*host);
        DLOG_ASSERT(cores > 0);
        return total_ / static_cast<double>(cores);
    }
    static std::size_t core_count(const Host& host) {
        return std::max<std::size_t>(1, host.node->cores.size());
    }

  private:
    std::map<std::pair<const Host*, std::size_t>, double> traffic_;
    double total_ = 0;
};

/// Returns the candidate whose core for `shard` has the least traffic, or null if none suits. After
/// the move, the target's core has no more than the source's, so the reverse move is never useful.
Host* coolest_target(const Model& model, CoreTraffic& cores, const Shard& shard,
                     const std::vector<Host*>& candidates, bool copies) {
    const Host& source = *shard.hosts.front();
    const double moved = copies ? shard.traffic_on(source) : shard.leader_traffic;
    Host* best = nullptr;
    for (Host* const host : candidates) {
        if (host == &source || host->traffic + moved > model.traffic_limit ||
            cores.at(*host, shard) + moved > cores.at(source, shard) - moved ||
            (copies && !model.accepts(shard, source, *host)))
            continue;
        if (best == nullptr || cores.at(*host, shard) < cores.at(*best, shard)) best = host;
    }
    return best;
}

/// A node above the traffic limit is left to the balancing of nodes.
bool needs_relief(const Model& model, const Host& host) {
    const std::vector<CoreLoad>& cores = host.node->cores;
    return cores.size() > 1 && host.traffic <= model.traffic_limit &&
           std::ranges::max_element(cores, {}, &CoreLoad::busy)->busy >= kCoreBusyMin;
}

void spread_over_cores(Model& model, Shards shards, std::size_t& transfers_left) {
    CoreTraffic cores(shards);
    const double mean = cores.mean(model.targets);
    const double limit = std::max(mean * kCoreSkewMax, mean + model.settings.imbalance_min);
    for (Shard& shard : shards) {
        Host& source = *shard.hosts.front();
        const double traffic = cores.at(source, shard);
        if (!shard.is_movable || !needs_relief(model, source) || traffic <= limit ||
            shard.history->produce_rate + shard.history->fetch_rate <= idle_rate(model.settings))
            continue;
        Host* const follower =
            transfers_left > 0 ? coolest_target(model, cores, shard, shard.hosts, false) : nullptr;
        // A copy costs more than waiting for the next round's transfers.
        const bool may_copy = transfers_left > 0 && model.moves < model.settings.moves_max;
        Host* const target = follower == nullptr && may_copy
                                 ? coolest_target(model, cores, shard, model.targets, true)
                                 : follower;
        if (target == nullptr) continue;
        std::string reason = "one core of " + node_text(source.node->id) + " has " +
                             rate_text(traffic) + " of the topic's traffic, " +
                             decimal(traffic / mean, 2) + " times the mean of the cores";
        cores.count(shard, -1);
        if (follower != nullptr) {
            model.move_leader(shard, *target, std::move(reason));
            --transfers_left;
        } else {
            model.move_replica(Action::kMoveReplica, shard, source, *target, std::move(reason));
        }
        cores.count(shard, 1);
    }
}

/// Returns the node with the most replicas among `shards`. A hash breaks ties, so that different
/// topics gather on different nodes. The leaders play no part, so gathering reaches a fixed point.
Host& best_covering(const std::vector<Shard*>& shards) {
    DLOG_ASSERT(!shards.empty());
    std::map<Host*, std::size_t> counts;
    for (const Shard* const shard : shards) {
        for (Host* const host : shard->hosts) ++counts[host];
    }
    const TopicId topic = shards.front()->topic->id;
    const auto rank = [&](const auto& entry) {
        const TopicId salted{topic.high ^ IdHash{}(entry.first->node->id), topic.low};
        return std::pair(entry.second, IdHash{}(salted));
    };
    return *std::ranges::max_element(counts, {}, rank)->first;
}

/// A greedy set cover: the node with the most replicas leads all of them, and so on for the rest.
/// No replica moves, so the followers can take over at once when the traffic returns.
void gather_leaders(Model& model, Shards shards, std::size_t& transfers_left) {
    // The other half of the tolerance separates gathering from the balancing of nodes.
    const double limit = (model.mean_traffic + model.traffic_limit) / 2;
    std::vector<Shard*> rest;
    for (Shard& shard : shards) rest.push_back(&shard);
    while (!rest.empty() && transfers_left > 0) {
        Host& target = best_covering(rest);
        const auto is_covered = [&](const Shard* shard) {
            return std::ranges::count(shard->hosts, &target) > 0;
        };
        for (Shard* const shard : rest) {
            if (transfers_left == 0 || !shard->is_movable || !is_covered(shard) ||
                shard->hosts.front() == &target || target.traffic + shard->leader_traffic > limit)
                continue;
            // Gathering starts no cooldown, which would delay the spreading of new traffic.
            const PartitionHistory before = *shard->history;
            model.move_leader(*shard, target,
                              "the topic has had less than " +
                                  rate_text(idle_rate(model.settings)) +
                                  " for long, so its leaders are gathered on few nodes");
            *shard->history = before;
            --transfers_left;
        }
        const std::size_t covered = std::erase_if(rest, is_covered);
        DLOG_ASSERT(covered > 0);
    }
}

}  // namespace

void spread_and_gather(Model& model) {
    const auto transfers = static_cast<std::size_t>(
        std::ranges::count(model.decisions, Action::kMoveLeader, &Decision::action));
    std::size_t transfers_left =
        model.settings.moves_max - std::min(transfers, model.settings.moves_max);
    std::vector<Shards> idle;
    for (auto first = model.shards.begin(); first != model.shards.end();) {
        const Topic& topic = *first->topic;
        const Shards shards(first, std::find_if(first, model.shards.end(), [&](const Shard& shard) {
                                return shard.topic != &topic;
                            }));
        first += std::ssize(shards);
        const TopicHistory& past = model.history.topics.at(topic.id);
        DLOG_ASSERT(past.busy_rounds == 0 || past.idle_rounds == 0, topic.name);
        if (past.busy_rounds >= kWindowRounds) spread_over_cores(model, shards, transfers_left);
        // The leaders of the internal topics are the coordinators, whose work is not traffic.
        if (past.idle_rounds >= kCooldownRounds && shards.size() >= kGatheredPartitionsMin &&
            !has_system_prefix(topic.name))
            idle.push_back(shards);
    }
    for (const Shards shards : idle) gather_leaders(model, shards, transfers_left);
}

}  // namespace dlog::planner
