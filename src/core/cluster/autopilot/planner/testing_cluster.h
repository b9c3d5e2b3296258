/// A model of a cluster for the planner's tests and benchmark. It applies each plan, copies
/// replicas at a finite rate, and asserts that no decision endangers a partition.
#pragma once

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "autopilot/planner/planner.h"
#include "base/assert.h"
#include "base/random.h"

namespace dlog::planner {

class ModelCluster {
  public:
    static constexpr Duration kInterval = seconds(10);
    static constexpr std::int64_t kDiskBytes = 4'000'000'000'000;
    static constexpr std::int64_t kCopiedBytesPerRound = 500'000'000;

    /// The nodes have the ids 0 to `count` - 1. With `racks` of 0 they have no racks.
    ModelCluster(std::int32_t count, std::int32_t racks, std::uint64_t seed) : random(seed) {
        for (std::int32_t id = 0; id < count; ++id) {
            seen.nodes.push_back({.id = NodeId(id),
                                  .rack = racks == 0 ? "" : "r" + std::to_string(id % racks),
                                  .is_controller = id < 3,
                                  .total_bytes = kDiskBytes});
        }
    }

    /// Places each partition on consecutive nodes among the first `node_count`, or among all.
    Topic& add_topic(std::string name, std::size_t partitions, std::size_t factor,
                     std::size_t node_count = 0) {
        if (node_count == 0) node_count = seen.nodes.size();
        Topic& topic = seen.topics.emplace_back(TopicId{1, seen.topics.size()}, std::move(name));
        topic.partitions.resize(partitions);
        for (Partition& partition : topic.partitions) {
            const std::size_t first = placed_++ % node_count;
            for (std::size_t i = 0; i < factor; ++i)
                partition.replicas.emplace_back(
                    static_cast<std::int32_t>((first + i) % node_count));
            partition.size_bytes = random.between(1'000'000, 2'000'000'000);
        }
        return topic;
    }

    /// Gives the partitions the rates of a Zipf distribution, in a new random order.
    void skew(Topic& topic, double highest_rate, double exponent) {
        std::vector<Partition*> order;
        for (Partition& partition : topic.partitions) order.push_back(&partition);
        shuffle(order, random);
        for (std::size_t rank = 0; rank < order.size(); ++rank) {
            order[rank]->produce_rate =
                highest_rate / std::pow(static_cast<double>(rank + 1), exponent);
            order[rank]->fetch_rate =
                order[rank]->produce_rate * static_cast<double>(random.below(4));
        }
    }

    Node& node(NodeId id) { return seen.nodes.at(static_cast<std::size_t>(id.value)); }
    void set_up(std::int32_t id, bool is_up) {
        Node& changed = node(NodeId(id));
        if (is_up && !changed.is_up) ++changed.epoch;
        changed.is_up = changed.has_report = is_up;
    }

    /// Advances the cluster by one interval, and returns what the controller measures.
    Observation observe() {
        seen.now = seen.now + kInterval;
        for (Node& one : seen.nodes) one.log_bytes = 0;
        for (Topic& topic : seen.topics) {
            for (Partition& partition : topic.partitions) advance(partition);
        }
        for (Node& one : seen.nodes) one.free_bytes = one.total_bytes - one.log_bytes;
        Observation noisy = seen;
        for (Topic& topic : noisy.topics) {
            for (Partition& partition : topic.partitions) {
                const double factor = 1 + noise * static_cast<double>(random.between(-99, 99)) / 99;
                partition.produce_rate *= factor;
                partition.fetch_rate *= factor;
            }
        }
        return noisy;
    }

    /// Returns the new decisions of all rounds.
    std::vector<Decision> run(Round rounds) {
        std::vector<Decision> all;
        for (Round round = 0; round < rounds; ++round) {
            last = planner.plan(observe(), settings);
            for (const Decision& decision : last.decisions) {
                if (settings.mode == Mode::kAct) apply(decision);
                if (decision.is_new) all.push_back(decision);
            }
        }
        return all;
    }

    /// Returns the busiest node's true traffic, relative to the mean of the nodes that are up.
    [[nodiscard]] double imbalance() {
        std::map<NodeId, double> traffic;
        for (const Topic& topic : seen.topics) {
            for (const Partition& partition : topic.partitions) {
                const std::vector<NodeId>& voters = voters_of(partition);
                for (const NodeId voter : voters) traffic[voter] += partition.produce_rate;
                traffic[voters.front()] +=
                    partition.produce_rate * static_cast<double>(voters.size() - 1) +
                    partition.fetch_rate;
            }
        }
        double sum = 0;
        double highest = 0;
        for (const auto& [id, rate] : traffic) {
            sum += rate;
            highest = std::max(highest, rate);
        }
        return highest * static_cast<double>(std::ranges::count(seen.nodes, true, &Node::is_up)) /
               sum;
    }

    Random random;
    Settings settings{.mode = Mode::kAct,
                      .lost_after = seconds(600),
                      .moves_max = 20,
                      .tolerance = 0.1,
                      .imbalance_min = 1e6,
                      .disk_full = 0.85};
    Observation seen;
    /// Each measured rate is off by up to this fraction.
    double noise = 0.3;
    Planner planner;
    Plan last;

  private:
    static const std::vector<NodeId>& voters_of(const Partition& partition) {
        return partition.is_moving() ? partition.former_replicas : partition.replicas;
    }
    std::size_t up_count(const std::vector<NodeId>& nodes) {
        return static_cast<std::size_t>(
            std::ranges::count_if(nodes, [&](NodeId id) { return node(id).is_up; }));
    }
    std::size_t racks_of(const std::vector<NodeId>& nodes) {
        std::set<std::string> racks;
        for (const NodeId id : nodes)
            racks.insert(node(id).rack.empty() ? std::to_string(id.value) : node(id).rack);
        return racks.size();
    }

    void advance(Partition& partition) {
        const std::vector<NodeId>& voters = voters_of(partition);
        partition.can_commit = 2 * up_count(voters) > voters.size();
        partition.is_in_sync = up_count(voters) == voters.size();
        for (const NodeId voter : voters) node(voter).log_bytes += partition.size_bytes;
        if (!partition.is_moving() || !partition.can_commit) return;
        for (const NodeId id : partition.replicas) {
            if (!node(id).is_up && std::ranges::count(voters, id) == 0) return;
        }
        if ((copied_[&partition] += kCopiedBytesPerRound) < partition.size_bytes) return;
        copied_.erase(&partition);
        partition.former_replicas.clear();
        ++partition.revision;
    }

    void apply(const Decision& decision) {
        if (decision.action == Action::kReplaceController) {
            for (Node& one : seen.nodes)
                one.is_controller = std::ranges::count(decision.nodes, one.id) > 0;
        }
        if (decision.topic.empty() || decision.nodes.empty()) return;
        Partition& partition = std::ranges::find(seen.topics, decision.topic, &Topic::name)
                                   ->partitions.at(static_cast<std::size_t>(decision.partition));
        const std::vector<NodeId> before = partition.replicas;
        const std::vector<NodeId>& after = decision.nodes;
        // This also catches two decisions about one partition.
        DLOG_ASSERT(decision.revision == partition.revision++, decision.subject);
        partition.replicas = after;
        if (decision.action == Action::kCancelMove) return partition.former_replicas.clear();
        const auto added = std::ranges::count_if(
            after, [&](NodeId id) { return std::ranges::count(before, id) == 0; });
        DLOG_ASSERT(!partition.is_moving() && partition.can_commit, decision.subject);
        DLOG_ASSERT(std::set(after.begin(), after.end()).size() == before.size(), decision.change);
        DLOG_ASSERT(added == (decision.action == Action::kMoveLeader ? 0 : 1), decision.change);
        if (decision.action == Action::kReplaceReplica) {
            DLOG_ASSERT(up_count(after) == up_count(before) + 1, decision.change);
        } else {
            DLOG_ASSERT(partition.is_in_sync && up_count(after) == after.size(), decision.change);
            DLOG_ASSERT(racks_of(after) >= racks_of(before), decision.change);
        }
        if (added > 0) partition.former_replicas = before;
    }

    std::size_t placed_ = 0;
    std::map<const Partition*, std::int64_t> copied_;
};

}  // namespace dlog::planner
