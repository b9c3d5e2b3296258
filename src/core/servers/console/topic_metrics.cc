#include "console/topic_metrics.h"

#include <algorithm>
#include <string_view>
#include <unordered_map>

#include "base/text.h"
#include "console/viewers.h"
#include "coordination/runtime/groups.h"
#include "kafka/topic_traffic.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "node/metric_sums.h"
#include "node/metrics.h"
#include "partition/partition.h"

namespace dlog::console {

namespace {

struct TopicSeries {
    std::string_view name;
    std::string_view type;
    std::string_view help;
    std::uint64_t TopicNumbers::* member;
};

constexpr TopicSeries kTopicSeries[] = {
    {"dlog_topic_records_in_total", "counter", "Records that this node has appended as a leader.",
     &TopicNumbers::records_in},
    {"dlog_topic_bytes_in_total", "counter", "Bytes that this node has appended as a leader.",
     &TopicNumbers::bytes_in},
    {"dlog_topic_bytes_out_total", "counter", "Bytes that clients have fetched from this node.",
     &TopicNumbers::bytes_out},
    {"dlog_topic_size_bytes", "gauge", "Log size of the topic's replicas on this node.",
     &TopicNumbers::size_bytes},
};

constexpr std::string_view kLag = "dlog_group_lag_records";
/// Limits group IDs, because clients choose them and each is repeated for every topic of the group.
constexpr std::size_t kGroupBytesMax = 1024;

std::string label_value(std::string_view text) {
    std::string value;
    for (const char c : text) {
        if (c == '\\' || c == '"' || c == '\n') value += '\\';
        value += c == '\n' ? 'n' : c;
    }
    return value;
}

void render_lags(std::string& out, const monitor::Snapshot& look,
                 const monitor::GroupSnapshot& group, const monitor::VisibleScope& scope) {
    const std::string head =
        std::string(kLag) + "{group=\"" + label_value(group.id) + "\",topic=\"";
    for (auto commit = group.commits.begin(); commit != group.commits.end();) {
        const std::uint32_t place = commit->topic;
        std::int64_t sum = 0;
        bool is_whole = true;
        for (; commit != group.commits.end() && commit->topic == place; ++commit) {
            const auto lag = look.lag_of(*commit);
            sum += lag.value_or(0);
            is_whole = is_whole && lag.has_value();
        }
        const monitor::Topic& topic = look.topics->all()[place];
        if (!is_whole || !scope.sees_topic(topic)) continue;
        out.append(head).append(topic.name).append("\"} ").append(std::to_string(sum)) += '\n';
    }
}

using ByTopic = std::unordered_map<TopicId, TopicNumbers, IdHash>;

void add_core(const node::Core& core, ByTopic& topics, std::vector<std::string>& groups) {
    for (const partition::PartitionPtr& partition : core.shard.partitions()) {
        topics[partition->key().topic_id].size_bytes += partition->status().size_bytes;
    }
    for (const auto& [id, counts] : core.part<kafka::TopicTraffic>().by_topic()) {
        TopicNumbers& numbers = topics[id];
        numbers.records_in += counts.records_in;
        numbers.bytes_in += counts.bytes_in;
        numbers.bytes_out += counts.bytes_out;
    }
    for (const coordination::GroupOverview& group : core.part<coordinators::Groups>().outlines()) {
        if (group.offsets != nullptr) groups.emplace_back(group.id);
    }
}

/// Returns the topics sorted by name, excluding internal and hidden topics.
std::vector<TopicNumbers> with_names(const ByTopic& topics, const node::MetadataSnapshot& view) {
    std::vector<TopicNumbers> named;
    for (const auto& [name, state] : view.state().topics()) {
        const auto numbers = topics.find(state->id);
        if (numbers == topics.end() || view.find(state->id)->is_internal) continue;
        if (state->catalog.is_hidden()) continue;
        named.emplace_back(numbers->second).topic = {.name = name, .id = state->id};
    }
    return named;
}

}  // namespace

std::string render_topic_metrics(const NodeNumbers& numbers, const monitor::VisibleScope& scope) {
    std::vector<const TopicNumbers*> seen;
    for (const TopicNumbers& topic : numbers.topics) {
        if (scope.sees_topic(topic.topic)) seen.push_back(&topic);
    }
    std::string out;
    for (const TopicSeries& series : kTopicSeries) {
        // Kafka reports log sizes only to users who may describe the cluster (DescribeLogDirs).
        if (series.member == &TopicNumbers::size_bytes && !scope.sees_nodes()) continue;
        node::append_head(out, series.name, series.type, series.help);
        for (const TopicNumbers* const topic : seen) {
            // Topic names never contain characters that need escaping.
            out.append(series.name).append("{topic=\"").append(topic->topic.name).append("\"} ");
            out.append(std::to_string(topic->*series.member)) += '\n';
        }
    }
    node::append_head(out, kLag, "gauge",
                      "Consumer lag, in records, of a group that this node coordinates.");
    for (const std::string& id : numbers.groups) {
        // Prometheus rejects the whole scrape if one label is not valid UTF-8.
        if (id.size() > kGroupBytesMax || !is_utf8(id) || !scope.sees_group(id)) continue;
        const monitor::GroupSnapshot* const group = numbers.look->find_group(id);
        if (group != nullptr) render_lags(out, *numbers.look, *group, scope);
    }
    return out;
}

port::Task<std::string> topic_metrics_text(node::Core* home, TakeSnapshot take_snapshot,
                                           access::Caller caller) {
    const port::Gate::Hold hold = home->work.enter();
    ByTopic topics;
    NodeNumbers numbers;
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [&](const node::Core& there) {
            if (!there.stopping.is_raised()) add_core(there, topics, numbers.groups);
        });
    }
    // Report nothing during shutdown: totals that omit a stopped core would look like a counter
    // reset.
    if (home->stopping.is_raised()) co_return std::string();
    if (!numbers.groups.empty()) numbers.look = co_await take_snapshot();
    const node::MetadataPtr view = home->view;
    const monitor::VisibleScope scope = scope_of(*home, caller);
    std::string text;
    co_await home->ports.spawn.offload([&] {
        numbers.topics = with_names(topics, *view);
        std::ranges::sort(numbers.groups);
        text = render_topic_metrics(numbers, scope);
    });
    co_return text;
}

std::string render_disk_metrics(const port::SpaceInfo& space) {
    node::MetricSums sums;
    sums.gauge("dlog_disk_free_bytes", "Free space on the data directory's disk.",
               space.free_bytes);
    sums.gauge("dlog_disk_size_bytes", "Size of the data directory's disk.", space.total_bytes);
    return sums.text();
}

port::Task<std::string> disk_metrics_text(node::Core* home) {
    const port::Gate::Hold hold = home->work.enter();
    const auto space = co_await home->ports.disk.space(home->config.data_dir);
    co_return space ? render_disk_metrics(*space) : std::string();
}

}  // namespace dlog::console
