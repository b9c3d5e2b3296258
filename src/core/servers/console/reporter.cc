#include "console/reporter.h"

#include <map>
#include <optional>

#include "coordination/runtime/groups.h"
#include "kafka/api_table.h"
#include "node/cross_core.h"
#include "node/log_start.h"
#include "node/metrics.h"
#include "node/tier_status.h"
#include "partition/partition.h"
#include "port/disk.h"
#include "replicas/call_body.h"

namespace dlog::console {

namespace {

/// Request statistics, keyed by Kafka API key.
using Requests = std::map<std::size_t, NodeReport::ApiReport>;

/// The threshold of DLogTierUploadLagging in deploy/alerts.yml.
constexpr Duration kUploadLagMax = seconds(1800);

void add_requests(const node::CoreMetrics& metrics, Requests& requests) {
    for (std::size_t key = 0; key < node::kApiKeysMax; ++key) {
        if (metrics.requests[key] == 0) continue;
        NodeReport::ApiReport& api = requests[key];
        const auto& counts = metrics.latencies[key].counts();
        api.count += static_cast<std::int64_t>(metrics.requests[key]);
        api.latencies.resize(counts.size());
        for (std::size_t i = 0; i < counts.size(); ++i)
            api.latencies[i] += static_cast<std::int64_t>(counts[i]);
    }
}

void add_partition(const node::Core& core, const partition::Partition& partition,
                   NodeReport& report) {
    const partition::PartitionStatus status = partition.status();
    NodeReport::PartitionReport& told = report.partitions.emplace_back();
    told.topic_id = partition.key().topic_id;
    told.partition = partition.key().partition.value;
    told.size_bytes = static_cast<std::int64_t>(status.size_bytes);
    report.size_bytes += told.size_bytes;
    const partition::Leadership& leadership = partition.leadership();
    // A new leader's high watermark may be lower than the previous leader's.
    if (!leadership.is_here || !leadership.knows_committed) return;
    told.epoch = status.leader_epoch.value;
    told.first = node::visible_start(core, partition).value;
    told.end = status.high_watermark.value;
    told.live_replicas = static_cast<std::int32_t>(partition.live_replicas());
    if (const auto tier = core.part<node::Tiering>().status_of(partition)) {
        told.remote_bytes = static_cast<std::int64_t>(tier->remote_bytes);
        told.has_tier_problem = !tier->last_error.empty() || tier->lag_age > kUploadLagMax;
    }
}

void add_groups(const node::Core& core, NodeReport& report) {
    for (const coordination::GroupOverview& group : core.part<coordinators::Groups>().outlines()) {
        NodeReport::GroupReport& told = report.groups.emplace_back();
        told.id = group.id;
        told.state = group.state;
        told.members = static_cast<std::int32_t>(group.members);
        if (group.offsets == nullptr) continue;
        for (const auto& [name, partitions] : *group.offsets) {
            auto& topic = told.topics.emplace_back();
            topic.name = name;
            for (const auto& [number, committed] : partitions) {
                topic.partitions.push_back(number);
                topic.offsets.push_back(committed.offset);
            }
        }
    }
}

port::Task<std::optional<Buffer>> encoded_report(Reporter* reporter) {
    co_return replicas::encode_body(co_await reporter->report());
}

}  // namespace

port::Task<NodeReport> Reporter::report() {
    NodeReport report;
    Requests requests;
    for (node::Core* const core : core_.shared.cores) {
        co_await node::on(&core_, core, [&](const node::Core& there) {
            if (there.stopping.is_raised()) return;
            report.bytes_in += static_cast<std::int64_t>(there.metrics.produced_bytes);
            report.bytes_out += static_cast<std::int64_t>(there.metrics.fetched_bytes);
            report.corrupt_ranges += static_cast<std::int64_t>(there.shard.damaged_ranges());
            add_requests(there.metrics, requests);
            there.shard.for_each_partition(
                [&](const partition::Partition& one) { add_partition(there, one, report); });
            add_groups(there, report);
        });
    }
    const node::ApiNames names = kafka::api_names();
    for (auto& [key, api] : requests) {
        api.api = names[key];
        report.requests.push_back(std::move(api));
    }
    report.cpu_us = cpu_time_().ns / 1'000;
    if (const auto space = co_await core_.ports.disk.space(core_.config.data_dir)) {
        report.free_bytes = static_cast<std::int64_t>(space->free_bytes);
        report.total_bytes = static_cast<std::int64_t>(space->total_bytes);
    }
    co_return report;
}

std::vector<node::Call> Reporter::calls() {
    return {{replicas::kLookCall, [this](node::Core& /*core*/, const Buffer& /*request*/) {
                 return encoded_report(this);
             }}};
}

}  // namespace dlog::console
