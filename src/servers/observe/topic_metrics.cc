#include "observe/topic_metrics.h"

#include <algorithm>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "base/text.h"
#include "console/viewers.h"
#include "coordinators/groups.h"
#include "kafka/topic_traffic.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "node/metrics.h"
#include "node/cross_core.h"
#include "partition/partition.h"

namespace dlog::observe {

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
    {"dlog_topic_bytes_in_total", "counter", "Bytes of their batches.", &TopicNumbers::bytes_in},
    {"dlog_topic_bytes_out_total", "counter", "Bytes of batches that clients have fetched here.",
     &TopicNumbers::bytes_out},
    {"dlog_topic_size_bytes", "gauge", "The logs of the topic's replicas on this node.",
     &TopicNumbers::size_bytes},
};

constexpr std::string_view kLag = "dlog_group_lag_records";
/// A client chooses the name, which stands in a line for each of the group's topics.
constexpr std::size_t kGroupBytesMost = 1024;

std::string label_value(std::string_view text) {
    std::string value;
    for (const char c : text) {
        if (c == '\\' || c == '"' || c == '\n') value += '\\';
        value += c == '\n' ? 'n' : c;
    }
    return value;
}

void render_lags(std::string& out, const monitor::Look& look, const monitor::GroupLook& group,
                 const monitor::Sight& sight) {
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
        if (!is_whole || !sight.sees_topic(topic)) continue;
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
    for (const coordination::GroupOutline& group : core.part<coordinators::Groups>().outlines()) {
        if (group.offsets != nullptr) groups.emplace_back(group.id);
    }
}

/// In order of name, and without the internal topics.
std::vector<TopicNumbers> with_names(const ByTopic& topics, const node::View& view) {
    std::vector<TopicNumbers> named;
    for (const auto& [name, state] : view.state().topics()) {
        const auto numbers = topics.find(state->id);
        if (numbers == topics.end() || view.find(state->id)->is_internal) continue;
        named.emplace_back(numbers->second).topic = {.name = name, .id = state->id};
    }
    return named;
}

}  // namespace

std::string render_topic_metrics(const NodeNumbers& numbers, const monitor::Sight& sight) {
    std::vector<const TopicNumbers*> seen;
    for (const TopicNumbers& topic : numbers.topics) {
        if (sight.sees_topic(topic.topic)) seen.push_back(&topic);
    }
    std::string out;
    for (const TopicSeries& series : kTopicSeries) {
        // Kafka tells sizes only to those who may describe the cluster (DescribeLogDirs).
        if (series.member == &TopicNumbers::size_bytes && !sight.sees_nodes()) continue;
        node::append_head(out, series.name, series.type, series.help);
        for (const TopicNumbers* const topic : seen) {
            // The name of a topic has no character that needs an escape.
            out.append(series.name).append("{topic=\"").append(topic->topic.name).append("\"} ");
            out.append(std::to_string(topic->*series.member)) += '\n';
        }
    }
    node::append_head(out, kLag, "gauge",
                      "Records behind the commits of a group that this node coordinates.");
    for (const std::string& id : numbers.groups) {
        // Prometheus refuses the whole text for one label that is not UTF-8.
        if (id.size() > kGroupBytesMost || !is_utf8(id) || !sight.sees_group(id)) continue;
        const monitor::GroupLook* const group = numbers.look->find_group(id);
        if (group != nullptr) render_lags(out, *numbers.look, *group, sight);
    }
    return out;
}

port::Task<std::string> topic_metrics_text(node::Core* home, TakeLook take_look,
                                           access::Caller caller) {
    const port::Gate::Hold hold = home->work.enter();
    ByTopic topics;
    NodeNumbers numbers;
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [&](const node::Core& there) {
            if (!there.stopping.is_raised()) add_core(there, topics, numbers.groups);
        });
    }
    // Counters without the share of a core that has stopped would seem to begin anew.
    if (home->stopping.is_raised()) co_return std::string();
    if (!numbers.groups.empty()) numbers.look = co_await take_look();
    const node::ViewPtr view = home->view;
    const monitor::Sight sight = console::sight_of(*home, caller);
    std::string text;
    co_await home->ports.spawn.offload([&] {
        numbers.topics = with_names(topics, *view);
        std::ranges::sort(numbers.groups);
        text = render_topic_metrics(numbers, sight);
    });
    co_return text;
}

std::string render_disk_metrics(const port::SpaceInfo& space) {
    node::MetricSums sums;
    sums.gauge("dlog_disk_free_bytes", "Free space on the disk of the data folder.",
               space.free_bytes);
    sums.gauge("dlog_disk_size_bytes", "The size of that disk.", space.total_bytes);
    return sums.text();
}

port::Task<std::string> disk_metrics_text(node::Core* home) {
    const port::Gate::Hold hold = home->work.enter();
    const auto space = co_await home->ports.disk.space(home->config.data_dir);
    co_return space ? render_disk_metrics(*space) : std::string();
}

}  // namespace dlog::observe
