#include "autopilot/planner/model.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"

namespace dlog::planner {

namespace {

/// An idle replica or leader counts as this many bytes per second, for its heartbeats and files.
constexpr double kIdleTraffic = 1000;
/// A disk is unbalanced if it is this much fuller than the mean, and more than half full.
constexpr double kDiskTolerance = 0.10;
constexpr double kDiskLimitMin = 0.5;
constexpr Round kCooldownRoundsMax = 48 * kCooldownRounds;

bool is_pinned_topic(const Settings& settings, std::string_view topic) {
    return std::ranges::any_of(settings.pinned, [&](std::string_view name) {
        return name.ends_with('*') ? topic.starts_with(name.substr(0, name.size() - 1))
                                   : topic == name;
    });
}

/// A leader sends each produced byte to its followers, and serves the consumers.
double leader_traffic_of(double produce_rate, double fetch_rate, std::size_t replicas) {
    return produce_rate * static_cast<double>(replicas - 1) + fetch_rate + kIdleTraffic;
}

std::vector<NodeId> ids_of(const std::vector<Host*>& hosts) {
    std::vector<NodeId> ids;
    for (const Host* const host : hosts) ids.push_back(host->node->id);
    return ids;
}

std::vector<NodeId> as_copyset(std::vector<NodeId> nodes) {
    std::ranges::sort(nodes);
    return nodes;
}

bool shares_rack(const Shard& shard, const Host& leaving, const Host& host) {
    return std::ranges::any_of(
        shard.hosts, [&](const Host* kept) { return kept != &leaving && kept->rack == host.rack; });
}

}  // namespace

std::string partition_text(const Topic& topic, std::int32_t number) {
    return topic.name + " partition " + std::to_string(number);
}

Model::Model(const Observation& seen, const Settings& given, History& known)
    : settings(given), history(known), current_traffic_(seen.nodes.size()) {
    std::map<std::string_view, std::size_t> racks;
    hosts.reserve(seen.nodes.size());
    for (const Node& node : seen.nodes) {
        NodeHistory& past = history.nodes.at(node.id);
        const std::size_t own = hosts.size();
        hosts.push_back(
            {.node = &node,
             .history = &past,
             .rack = node.rack.empty() ? own : racks.try_emplace(node.rack, own).first->second,
             .is_target = past.health == Health::kUp && node.has_report && !node.is_draining,
             // The replicas are added below, where they will be and not where they are.
             .used_bytes =
                 static_cast<double>(node.total_bytes - node.free_bytes - node.log_bytes)});
        by_id_.emplace(node.id, &hosts.back());
        if (hosts.back().is_target) targets.push_back(&hosts.back());
    }
    for (const Topic& topic : seen.topics) {
        TopicHistory& past = history.topics.at(topic.id);
        const bool is_pinned = is_pinned_topic(settings, topic.name);
        for (std::size_t i = 0; i < topic.partitions.size(); ++i)
            add_shard(topic, static_cast<std::int32_t>(i), past.partitions[i], is_pinned);
    }
    for (Shard& shard : shards) {
        for (Host* const host : shard.hosts) host->shards.push_back(&shard);
    }
    set_limits();
}

void Model::add_shard(const Topic& topic, std::int32_t number, PartitionHistory& known,
                      bool is_pinned) {
    const Partition& partition = topic.partitions[static_cast<std::size_t>(number)];
    const std::size_t factor = partition.replicas.size();
    DLOG_ASSERT(factor > 0, topic.name, number);
    Shard shard{.topic = &topic,
                .number = number,
                .partition = &partition,
                .history = &known,
                .replica_traffic = known.produce_rate + kIdleTraffic,
                .leader_traffic = leader_traffic_of(known.produce_rate, known.fetch_rate, factor)};
    for (const NodeId node : partition.replicas) {
        const auto found = by_id_.find(node);
        if (found == by_id_.end()) return;
        shard.hosts.push_back(found->second);
    }
    count(shard, 1);
    const auto current_of = [&](const Host* host) -> double& {
        return current_traffic_[static_cast<std::size_t>(host - hosts.data())];
    };
    for (const Host* const host : shard.hosts)
        current_of(host) += partition.produce_rate + kIdleTraffic;
    current_of(shard.hosts.front()) +=
        leader_traffic_of(partition.produce_rate, partition.fetch_rate, factor);

    for (const NodeId node : partition.former_replicas) {
        const auto found = by_id_.find(node);
        if (found != by_id_.end() && std::ranges::count(shard.hosts, found->second) == 0)
            found->second->history->drained_in = history.round;
    }
    if (partition.is_moving() && partition.can_commit) {
        ++moves;
        has_own_moves |= known.moved_in > 0;
    }
    shard.is_movable = !is_pinned && !partition.is_moving() && !partition.is_recovering &&
                       partition.can_commit && partition.is_in_sync &&
                       known.samples >= kWindowRounds &&
                       history.round >= known.moved_in + known.cooldown &&
                       std::ranges::all_of(shard.hosts, &Host::is_target);
    shards.push_back(std::move(shard));
}

void Model::set_limits() {
    if (targets.empty()) return;
    const auto target_count = static_cast<double>(targets.size());
    double mean_current = 0;
    for (std::size_t i = 0; i < hosts.size(); ++i) {
        if (!hosts[i].is_target) continue;
        mean_current += current_traffic_[i] / target_count;
        mean_traffic += hosts[i].traffic / target_count;
        mean_disk += hosts[i].disk() / target_count;
        mean_replicas += static_cast<double>(hosts[i].replica_count) / target_count;
    }
    traffic_limit =
        mean_traffic + std::max(mean_traffic * settings.tolerance, settings.imbalance_min);
    disk_limit = std::clamp(mean_disk + kDiskTolerance, kDiskLimitMin, settings.disk_full);
    for (std::size_t i = 0; i < hosts.size(); ++i) {
        Round& rounds = hosts[i].history->busy_rounds;
        rounds = current_traffic_[i] > mean_current ? rounds + 1 : 0;
    }
}

void Model::count(const Shard& shard, int sign) {
    for (Host* const host : shard.hosts) {
        host->traffic += sign * shard.traffic_on(*host);
        host->used_bytes += sign * shard.size_bytes();
        host->replica_count += static_cast<std::size_t>(sign);
    }
}

std::size_t Model::rack_count(const std::vector<Host*>& among) {
    std::size_t racks = 0;
    for (auto at = among.begin(); at != among.end(); ++at)
        racks += std::ranges::find(among.begin(), at, (*at)->rack, &Host::rack) == at ? 1 : 0;
    return racks;
}

bool Model::accepts(const Shard& shard, const Host& leaving, const Host& target) const {
    return target.disk(shard.size_bytes()) <= disk_limit &&
           std::ranges::count(shard.hosts, &target) == 0 &&
           (!shares_rack(shard, leaving, target) || shares_rack(shard, leaving, leaving));
}

Host* Model::choose_target(const Shard& shard, const Host& leaving) {
    if (copysets_.empty()) {
        for (const Shard& one : shards) copysets_.insert(as_copyset(one.partition->replicas));
    }
    const auto cost = [&](const Host& host) {
        std::vector<NodeId> nodes = ids_of(shard.hosts);
        std::ranges::replace(nodes, leaving.node->id, host.node->id);
        const bool is_over_share =
            host.disk(shard.size_bytes()) > disk_limit ||
            host.traffic + shard.replica_traffic > traffic_limit ||
            static_cast<double>(host.replica_count) > mean_replicas * (1 + settings.tolerance) + 1;
        return std::tuple(shares_rack(shard, leaving, host), is_over_share,
                          !copysets_.contains(as_copyset(std::move(nodes))), host.traffic);
    };
    Host* best = nullptr;
    decltype(cost(leaving)) best_cost;
    for (Host* const host : targets) {
        if (host->disk(shard.size_bytes()) > settings.disk_full ||
            std::ranges::count(shard.hosts, host) > 0)
            continue;
        const auto own = cost(*host);
        if (best == nullptr || own < best_cost) std::tie(best, best_cost) = std::tie(host, own);
    }
    return best;
}

void Model::move_replica(Action action, Shard& shard, Host& leaving, Host& target,
                         std::string reason) {
    const auto at = std::ranges::find(shard.hosts, &leaving);
    DLOG_ASSERT(at != shard.hosts.end() && std::ranges::count(shard.hosts, &target) == 0);
    DLOG_ASSERT(target.is_target && shard.partition->can_commit && !shard.partition->is_moving());
    count(shard, -1);
    *at = &target;
    // A surviving replica leads already, so it becomes the preferred leader.
    if (action == Action::kReplaceReplica) std::rotate(at, at + 1, shard.hosts.end());
    count(shard, 1);
    ++moves;
    has_own_moves = true;
    if (!copysets_.empty()) copysets_.insert(as_copyset(ids_of(shard.hosts)));
    decide(action, shard, ids_of(shard.hosts), std::move(reason));
}

void Model::move_leader(Shard& shard, Host& target, std::string reason) {
    const auto at = std::ranges::find(shard.hosts, &target);
    DLOG_ASSERT(at != shard.hosts.end() && shard.is_movable);
    count(shard, -1);
    std::iter_swap(shard.hosts.begin(), at);
    count(shard, 1);
    decide(Action::kMoveLeader, shard, ids_of(shard.hosts), std::move(reason));
}

void Model::cancel_move(Shard& shard, std::string reason) {
    DLOG_ASSERT(shard.partition->is_moving());
    decide(Action::kCancelMove, shard, shard.partition->former_replicas, std::move(reason));
}

void Model::decide(Action action, Shard& shard, std::vector<NodeId> replicas, std::string reason) {
    const std::vector<NodeId>& present = shard.partition->replicas;
    shard.is_movable = false;
    if (settings.mode == Mode::kAct) {
        // Periodic load would otherwise move a partition back and forth at a constant rate.
        PartitionHistory& past = *shard.history;
        const bool is_repeated =
            !is_urgent(action) && history.round < past.moved_in + 4 * past.cooldown;
        past.cooldown =
            is_repeated ? std::min(2 * past.cooldown, kCooldownRoundsMax) : kCooldownRounds;
        past.moved_in = history.round;
    }
    std::string change = action == Action::kMoveLeader
                             ? "leader " + std::to_string(present.front().value) + " to " +
                                   std::to_string(replicas.front().value)
                             : "replicas " + joined(present, ",") + " to " + joined(replicas, ",");
    decisions.push_back({.action = action,
                         .subject = partition_text(*shard.topic, shard.number),
                         .change = std::move(change),
                         .reason = std::move(reason),
                         .topic = shard.topic->name,
                         .topic_id = shard.topic->id,
                         .partition = shard.number,
                         .revision = shard.partition->revision,
                         .nodes = std::move(replicas)});
}

void Model::block(std::string subject, std::string advice, std::string reason) {
    decisions.push_back(
        {.subject = std::move(subject), .change = std::move(advice), .reason = std::move(reason)});
}

}  // namespace dlog::planner
