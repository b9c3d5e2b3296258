#include "autopilot/load_report.h"

#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "autopilot/key_sample.h"
#include "autopilot/meters.h"
#include "base/random.h"
#include "control/membership.h"
#include "metadata/settings/range_thresholds.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "port/disk.h"

namespace dlog::autopilot {

using port::Task;

namespace {

constexpr std::size_t kKeySamplesPerCoreMax = 4;

/// Samples the keys of some partitions whose traffic is above their topics' split thresholds.
Task<void> sample_hot_partitions(node::Core* core, std::span<LoadReport::PartitionLoad> loads,
                                 Duration elapsed) {
    std::vector<LoadReport::PartitionLoad*> hot;
    for (LoadReport::PartitionLoad& load : loads) {
        const node::TopicView* const topic =
            load.produced_bytes > 0 ? core->view->find(load.topic_id) : nullptr;
        if (topic == nullptr) continue;
        const auto rate =
            static_cast<double>(metadata::range_thresholds_of(topic->topic->configs).split_rate);
        if (rate > 0 && static_cast<double>(load.produced_bytes) > rate * elapsed.seconds())
            hot.push_back(&load);
    }
    // Partitions that cannot be split must not take every sample.
    Random random(mix_bits(static_cast<std::uint64_t>(core->ports.clock.now().ns)));
    shuffle(hot, random);
    hot.resize(std::min(hot.size(), kKeySamplesPerCoreMax));
    for (LoadReport::PartitionLoad* const load : hot) {
        auto log = core->shard.find(load->topic_id, PartitionId(load->partition));
        if (log == nullptr) continue;
        const auto key = co_await sample_keys(core, std::move(log));
        if (!key) continue;
        // A share of 0 means that there is no sample.
        load->hot_key_share = std::max(static_cast<std::int32_t>(key->share * 1000), 1);
        load->hot_key_offset = key->offset.value;
    }
}

Task<void> add_core(node::Core* core, Duration lease, LoadReport* report) {
    Meters::Reading reading = core->part<Meters>().take(lease);
    LoadReport::CoreReport& own = report->cores.emplace_back();
    own.elapsed_ns = reading.elapsed.ns;
    own.busy_ns = reading.busy.ns;
    for (Meters::Client& client : reading.clients)
        own.clients.push_back({std::move(client.name), client.time.ns, client.requests});
    if (core->stopping.is_raised() || core->view == nullptr) co_return;
    const port::Gate::Hold hold = core->work.enter();
    const std::size_t first = report->partitions.size();
    const auto add = [&](TopicId topic, std::size_t number, std::uint64_t size,
                         Meters::Traffic of) {
        report->partitions.push_back(
            {.topic_id = topic,
             .partition = static_cast<std::int32_t>(number),
             .size_bytes = static_cast<std::int64_t>(size),
             .produced_bytes = static_cast<std::int64_t>(of.produced_bytes),
             .fetched_bytes = static_cast<std::int64_t>(of.fetched_bytes)});
    };
    core->shard.for_each_partition([&](const partition::Partition& log) {
        const auto number = static_cast<std::size_t>(log.key().partition.value);
        const auto topic = reading.partitions.find(log.key().topic_id);
        const bool is_counted = topic != reading.partitions.end() && number < topic->second.size();
        add(log.key().topic_id, number, log.status().size_bytes,
            is_counted ? std::exchange(topic->second[number], {}) : Meters::Traffic{});
    });
    // A fetch is counted on the core of its connection.
    for (const auto& [topic, partitions] : reading.partitions) {
        for (std::size_t number = 0; number < partitions.size(); ++number) {
            if (partitions[number].produced_bytes + partitions[number].fetched_bytes > 0)
                add(topic, number, 0, partitions[number]);
        }
    }
    co_await sample_hot_partitions(core, std::span(report->partitions).subspan(first),
                                   reading.elapsed);
}

}  // namespace

Task<LoadReport> report_load(node::Core* home, Duration lease) {
    LoadReport report;
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core,
                          [&](node::Core& there) { return add_core(&there, lease, &report); });
    }
    if (const auto space = co_await home->ports.disk.space(home->config.data_dir)) {
        report.total_bytes = static_cast<std::int64_t>(space->total_bytes);
        report.free_bytes = static_cast<std::int64_t>(space->free_bytes);
    }
    co_return report;
}

double seconds_of(const LoadReport& report) {
    const std::int64_t elapsed_ns = report.cores.empty() ? 0 : report.cores.front().elapsed_ns;
    return std::max(nanoseconds(elapsed_ns), milliseconds(1)).seconds();
}

Task<void> apply_directives(node::Core* home, DirectivesCall directives, double produce_rate) {
    const Duration lease = milliseconds(directives.lease_ms);
    // Without the produce rate, a replica of a busy partition would never catch up.
    home->shared.move_throttle = {
        .bytes_per_second = static_cast<double>(directives.move_rate) + produce_rate,
        .until = directives.move_rate > 0 ? home->ports.clock.now() + lease : Instant{}};
    control::update_catch_up_rate(*home);
    for (node::Core* const core : home->shared.cores) {
        co_await node::on(home, core, [&](node::Core& there) {
            std::map<std::string, double> limits;
            for (const DirectivesCall::LimitDirective& limit : directives.limits) {
                if (std::cmp_equal(limit.core, there.id().value) && limit.share > 0 &&
                    !limit.client.empty())
                    limits[limit.client] = limit.share / 1e6;
            }
            there.part<Meters>().set_limits(limits, lease);
        });
    }
}

}  // namespace dlog::autopilot
