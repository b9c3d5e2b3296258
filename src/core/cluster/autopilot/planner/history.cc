#include "autopilot/planner/history.h"

#include <algorithm>
#include <utility>

namespace dlog::planner {

namespace {

/// Returns false if the node has changed in a way that distorts the cluster's load.
bool observe_node(const Node& node, Instant now, Duration lost_after, NodeHistory& history) {
    const bool has_restarted = std::exchange(history.epoch, node.epoch) != node.epoch;
    // A restart between two rounds counts like a failure that a round has seen. A node can also
    // register its new epoch a round after it has come up again.
    if (!history.down_since && (!node.is_up || (has_restarted && !history.has_returned)))
        history.failures.push_back(now);
    history.has_returned = node.is_up && history.down_since && !has_restarted;
    std::erase_if(history.failures, [&](Instant time) { return now - time > lost_after; });
    if (node.is_up) {
        history.down_since.reset();
    } else if (!history.down_since) {
        history.down_since = now;
    }
    if (history.down_since && now - *history.down_since >= lost_after) {
        history.health = Health::kLost;
    } else if (history.failures.size() >= kFlappingFailures) {
        history.health = Health::kFlapping;
    } else {
        history.health = node.is_up ? Health::kUp : Health::kDown;
    }
    return history.health == Health::kLost || (!node.is_up && node.is_draining) ||
           (node.has_report && !has_restarted);
}

void observe_partition(const Partition& partition, double split_rate, PartitionHistory& history) {
    if (!partition.can_commit) return;
    history.hot_rounds = partition.produce_rate > split_rate ? history.hot_rounds + 1 : 0;
    // The first samples are a plain mean, so that the average does not start from zero.
    const double weight = 1 / static_cast<double>(std::min(++history.samples, kWindowRounds / 2));
    history.produce_rate += weight * (partition.produce_rate - history.produce_rate);
    history.fetch_rate += weight * (partition.fetch_rate - history.fetch_rate);
}

void observe_activity(const Topic& topic, const Settings& settings, TopicHistory& history) {
    double rate = 0;
    for (const Partition& one : topic.partitions) rate += one.produce_rate + one.fetch_rate;
    history.busy_rounds = rate > settings.imbalance_min ? history.busy_rounds + 1 : 0;
    history.idle_rounds = rate < idle_rate(settings) ? history.idle_rounds + 1 : 0;
}

}  // namespace

void History::observe(const Observation& seen, const Settings& settings) {
    ++round;
    bool is_calm = seen.nodes.size() == nodes.size();
    auto former_nodes = std::exchange(nodes, {});
    for (const Node& node : seen.nodes) {
        NodeHistory& history = nodes[node.id] =
            std::move(former_nodes.try_emplace(node.id, NodeHistory{node.epoch}).first->second);
        is_calm &= observe_node(node, seen.now, settings.lost_after, history);
    }
    calm_rounds = is_calm ? calm_rounds + 1 : 0;

    // Without a node's report, its partitions would seem idle.
    const bool has_rates = std::ranges::none_of(
        seen.nodes, [](const Node& node) { return node.is_up && !node.has_report; });
    auto former_topics = std::exchange(topics, {});
    for (const Topic& topic : seen.topics) {
        TopicHistory& history = topics[topic.id] = std::move(former_topics[topic.id]);
        history.partitions.resize(topic.partitions.size());
        if (has_rates) observe_activity(topic, settings, history);
        for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
            if (has_rates)
                observe_partition(topic.partitions[i], topic.ranges.split_rate,
                                  history.partitions[i]);
            // A previous controller may have started this move.
            if (round == 1 && topic.partitions[i].is_moving()) history.partitions[i].moved_in = 1;
        }
    }
}

}  // namespace dlog::planner
