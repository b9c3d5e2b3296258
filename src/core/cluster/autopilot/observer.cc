#include "autopilot/observer.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "autopilot/load_report.h"
#include "base/assert.h"
#include "base/split.h"
#include "base/trim.h"
#include "metadata/settings/range_thresholds.h"
#include "node/broker_config.h"
#include "node/core.h"
#include "port/time_slice.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::autopilot {

namespace {

/// A round costs a few microseconds per partition, so this keeps it near 1 % of a core.
constexpr Duration kIntervalPerPartition = microseconds(300);

std::string_view setting_of(const metadata::ConfigMap& settings, std::string_view name) {
    if (const auto found = settings.find(name); found != settings.end()) return found->second;
    const metadata::BrokerSetting* const setting =
        metadata::find_setting(node::broker_settings(), name);
    DLOG_ASSERT(setting != nullptr, name);
    return setting->definition.default_value;
}

bool is_enabled(const metadata::ConfigMap& settings, std::string_view name) {
    return metadata::parse_boolean(setting_of(settings, name)).value_or(false);
}

bool is_serving(node::Core& home, NodeId id) {
    return id == home.config.node_id ||
           home.shared.cluster->at(home.id()).links().peers().of(id).phase ==
               consensus::raft::NodePhase::kServing;
}

planner::Node observe_node(node::Core& home, const metadata::State& state, NodeId id) {
    const metadata::NodeState& known = state.nodes().at(id);
    const metadata::ConfigMap& own = state.broker_configs(id);
    planner::Node node{.id = id,
                       .rack = known.rack,
                       .epoch = known.epoch,
                       .is_draining = known.status != metadata::NodeStatus::kActive ||
                                      is_enabled(own, node::kDrainingSetting),
                       .is_filling = is_enabled(own, node::kFillingSetting),
                       .has_report = false};
    replicas::Cluster* const cluster = home.shared.cluster;
    if (cluster == nullptr) return node;
    node.is_up = cluster->leaders().is_heard(id) && is_serving(home, id);
    if (const auto log = cluster->at(home.id()).replicas().find(replicas::kMetadataGroup)) {
        node.is_controller = log->group().history().configuration().find(id) != nullptr;
        node.has_metadata = log->is_held_by(id, log->partition()->high_watermark());
    }
    return node;
}

void add_cores(const LoadReport& report, planner::Node& node) {
    node.has_report = true;
    node.total_bytes = report.total_bytes;
    node.free_bytes = report.free_bytes;
    const double elapsed = seconds_of(report);
    for (const LoadReport::CoreReport& core : report.cores) {
        planner::CoreLoad& load = node.cores.emplace_back();
        load.busy = std::min(nanoseconds(core.busy_ns).seconds() / elapsed, 1.0);
        for (const auto& client : core.clients) {
            load.clients.push_back({client.name,
                                    std::min(nanoseconds(client.time_ns).seconds() / elapsed, 1.0),
                                    static_cast<double>(client.requests) / elapsed});
        }
    }
}

planner::Partition observe_partition(node::Core& home, const node::TopicView& topic,
                                     std::int32_t number) {
    const metadata::PartitionState& state = topic.partition(number);
    planner::Partition partition{.replicas = state.wanted(),
                                 .revision = state.revision,
                                 .is_recovering = state.awaits_replicas()};
    if (partition.is_recovering) partition.replicas = state.assigned();
    if (state.is_moving()) partition.former_replicas = state.replicas;
    if (home.shared.cluster == nullptr) return partition;
    const replicas::Leaders& leaders = home.shared.cluster->leaders();
    const replicas::Lead* const lead = leaders.find({topic.topic->id, PartitionId(number)});
    const auto in_sync = [&](const std::vector<NodeId>& voters) {
        return static_cast<std::size_t>(std::ranges::count_if(voters, [&](NodeId node) {
            return lead != nullptr && std::ranges::count(lead->in_sync, node) > 0 &&
                   leaders.is_heard(node);
        }));
    };
    const auto has_quorum = [&](const std::vector<NodeId>& voters) {
        const std::size_t quorum = metadata::group_quorum_of(topic.config, voters.size());
        return in_sync(voters) >= (quorum == 0 ? voters.size() / 2 + 1 : quorum);
    };
    partition.can_commit = has_quorum(state.replicas) || has_quorum(state.wanted());
    partition.is_in_sync = in_sync(state.replicas) == state.replicas.size();
    return partition;
}

planner::RangePolicy range_policy_of(const node::TopicView& topic) {
    const metadata::RangeThresholds wanted = metadata::range_thresholds_of(topic.topic->configs);
    if ((wanted.split_rate == 0 && wanted.merge_rate == 0) || topic.config.is_copy) return {};
    const HashRangesPtr& ranges = topic.ranges;
    if (ranges == nullptr || ranges->is_changing() || ranges->size() != topic.partition_count() ||
        ranges->size() + 2 > kHashRangesMax || topic.is_hidden())
        return {};
    return {.open = {ranges->writable().begin(), ranges->writable().end()},
            .split_rate = static_cast<double>(wanted.split_rate),
            .merge_rate = static_cast<double>(wanted.merge_rate),
            .open_min = static_cast<std::size_t>(wanted.open_min),
            .open_max = static_cast<std::size_t>(wanted.open_max)};
}

void add_load(const LoadReport::PartitionLoad& load, double elapsed, planner::Topic& topic) {
    if (load.partition < 0 || load.partition >= std::ssize(topic.partitions)) return;
    planner::Partition& partition = topic.partitions[static_cast<std::size_t>(load.partition)];
    partition.size_bytes = std::max(partition.size_bytes, load.size_bytes);
    partition.produce_rate += static_cast<double>(load.produced_bytes) / elapsed;
    partition.fetch_rate += static_cast<double>(load.fetched_bytes) / elapsed;
    if (load.hot_key_share > 0)
        partition.hot_key =
            planner::HotKey{load.hot_key_share / 1000.0, Offset(load.hot_key_offset)};
}

}  // namespace

Config read_config(const node::Core& core) {
    const metadata::ConfigMap& all = core.view->broker_effective();
    const auto number = [&](std::string_view name) {
        return metadata::parse_integer(setting_of(all, name)).value_or(0);
    };
    const std::string_view mode = setting_of(all, node::kAutopilotModeSetting);
    std::vector<std::string> pinned;
    for (const std::string_view name : split_at(setting_of(all, "autopilot.pinned.topics"), ',')) {
        if (!trim(name).empty()) pinned.emplace_back(trim(name));
    }
    const auto partitions = static_cast<std::int64_t>(core.view->state().partition_count());
    return {
        .settings = {.mode = mode.contains("act")       ? planner::Mode::kAct
                             : mode.contains("propose") ? planner::Mode::kPropose
                                                        : planner::Mode::kOff,
                     .lost_after = milliseconds(number("autopilot.node.lost.ms")),
                     .moves_max = static_cast<std::size_t>(number("autopilot.moves.max")),
                     .tolerance = static_cast<double>(number("autopilot.balance.percent")) / 100,
                     .imbalance_min =
                         static_cast<double>(number("autopilot.balance.min.bytes.per.second")),
                     .disk_full = static_cast<double>(number("autopilot.disk.full.percent")) / 100,
                     .limits_clients = is_enabled(all, "autopilot.client.limits.enable"),
                     .has_preferred_leaders = core.config.rebalances_leaders,
                     .pinned = std::move(pinned)},
        .interval = std::max(milliseconds(number("autopilot.interval.ms")),
                             kIntervalPerPartition * partitions),
        .move_bytes_per_second = number("autopilot.move.bytes.per.second")};
}

port::Task<planner::Observation> observe(node::Core* home,
                                         const std::map<NodeId, LoadReport>* reports) {
    const node::MetadataPtr view = home->view;
    planner::Observation seen{.now = home->ports.clock.now()};
    for (const auto& [id, known] : view->state().nodes())
        seen.nodes.push_back(observe_node(*home, view->state(), id));
    port::TimeSlice slice;
    std::unordered_map<TopicId, std::size_t, IdHash> indexes;
    for (const auto& [id, topic] : view->topics()) {
        indexes.emplace(id, seen.topics.size());
        seen.topics.push_back(
            {.id = id, .name = topic->topic->name, .ranges = range_policy_of(*topic)});
        for (std::int32_t number = 0; number < topic->partition_count(); ++number)
            seen.topics.back().partitions.push_back(observe_partition(*home, *topic, number));
        co_await slice.yield_if_due(home->ports);
    }
    for (planner::Node& node : seen.nodes) {
        const auto report = reports->find(node.id);
        if (report == reports->end()) continue;
        add_cores(report->second, node);
        const double elapsed = seconds_of(report->second);
        for (const LoadReport::PartitionLoad& load : report->second.partitions) {
            const auto index = indexes.find(load.topic_id);
            if (index == indexes.end()) continue;
            node.log_bytes += load.size_bytes;
            add_load(load, elapsed, seen.topics[index->second]);
        }
        co_await slice.yield_if_due(home->ports);
    }
    co_return seen;
}

}  // namespace dlog::autopilot
