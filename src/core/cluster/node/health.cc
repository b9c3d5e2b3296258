#include "node/health.h"

#include <algorithm>

#include "base/log.h"
#include "node/core.h"
#include "node/cross_core.h"
#include "partition/hybrid_clock.h"
#include "port/clock.h"
#include "replicas/cluster.h"

namespace dlog::node {

namespace {

/// A disk has failed once a write of one sector has not succeeded for this long.
constexpr Duration kDiskPatience = milliseconds(2500);
/// Lets a write complete whose process was only paused.
constexpr Duration kDiskRecheckDelay = milliseconds(200);
constexpr Duration kDiskCheckInterval = milliseconds(500);
constexpr Duration kDiskProbeInterval = seconds(5);
constexpr Duration kLeaseWaitMax = seconds(2);
constexpr Duration kLeasePollInterval = milliseconds(20);

port::Task<bool> has_late_write(Core* home, bool probes) {
    Instant since = kNever;
    for (Core* const core : home->shared.cores) {
        since = std::min(since, co_await on(home, core, [probes](Core& there) {
                             partition::HybridClock& clock = there.shard.hybrid_clock();
                             // Retry a failed write here, because an idle core never would.
                             if (clock.unstored_since() != kNever) clock.probe_disk({});
                             if (probes) clock.probe_disk(kDiskProbeInterval);
                             return clock.unstored_since();
                         }));
    }
    co_return since != kNever && home->ports.clock.now() - since >= kDiskPatience;
}

}  // namespace

Health health_of(const Core& core) {
    if (core.shared.has_failed_disk) return Health::kDiskFailed;
    if (!has_metadata_lease(core)) return Health::kCutOff;
    const replicas::Cluster* const cluster = core.shared.cluster;
    if (cluster == nullptr) return Health::kHealthy;
    if (cluster->has_stalled_replica()) return Health::kStalled;
    return cluster->has_broken_link() ? Health::kLinkBroken : Health::kHealthy;
}

std::string_view health_text(Health health) {
    switch (health) {
        case Health::kDiskFailed:
            return "This node's disk does not complete writes. Check the device, or replace it.";
        case Health::kCutOff:
            return "This node cannot reach a controller, so its ACLs and topics may be outdated. "
                   "Use another node, or see `dlog cluster status`.";
        case Health::kStalled:
            return "A replica on this node does not store its records. The node's log names it. "
                   "Check the disk, and its free space.";
        case Health::kLinkBroken:
            return "This node cannot reach a node that others reach, and transfers its "
                   "leaderships. `dlog cluster status` on it names that node. Check the network.";
        case Health::kHealthy:
            break;
    }
    return {};
}

Instant metadata_lease_end(const Core& core) {
    return core.shared.cluster == nullptr ? kNever : core.shared.metadata_lease_end.load();
}

bool has_metadata_lease(const Core& core) {
    const Instant end = metadata_lease_end(core);
    // The process may have been paused since the start of this turn.
    return end == kNever || core.ports.clock.exact_now() < end;
}

port::Task<bool> await_metadata_lease(Core* core) {
    port::Clock& clock = core->ports.clock;
    const Instant deadline = clock.now() + kLeaseWaitMax;
    while (!has_metadata_lease(*core) && clock.now() < deadline) {
        if (!co_await core->stopping.pause_for(clock, kLeasePollInterval)) break;
    }
    co_return has_metadata_lease(*core);
}

bool is_current_enough(const Core& core, const access::Caller& caller, access::Operation operation,
                       const TopicView* topic) {
    using enum access::Operation;
    if (caller.is_owner || has_metadata_lease(core)) return true;
    if (operation == kDescribe || operation == kDescribeConfigs) return true;
    if (topic == nullptr) return false;
    return (operation == kRead && topic->config.read_quorum == 1) ||
           ((operation == kRead || operation == kWrite) && topic->config.unclean_leader_election);
}

port::Task<void> check_disk(Core* home, bool probes) {
    if (home->stopping.is_raised()) co_return;
    const port::Gate::Hold hold = home->work.enter();
    bool has_failed = co_await has_late_write(home, probes);
    if (has_failed && !home->shared.has_failed_disk) {
        has_failed = co_await home->stopping.pause_for(home->ports.clock, kDiskRecheckDelay) &&
                     co_await has_late_write(home, false);
    }
    replicas::Cluster* const cluster = home->shared.cluster;
    // Every DDL statement would wait for a node that cannot store the metadata.
    has_failed = has_failed || (cluster != nullptr && cluster->has_stalled_metadata());
    if (home->shared.has_failed_disk.exchange(has_failed) == has_failed) co_return;
    if (cluster != nullptr) cluster->mesh().set_silent(has_failed);
    if (has_failed) {
        home->ports.log.error("the disk does not complete writes: this node counts as failed",
                              {{"data_dir", home->config.data_dir}});
    } else {
        home->ports.log.info("the disk completes writes again");
    }
}

port::Task<void> watch_disk(Core* home) {
    const port::Gate::Hold hold = home->work.enter();
    while (co_await home->stopping.pause_for(home->ports.clock, kDiskCheckInterval)) {
        co_await check_disk(home, false);
    }
}

}  // namespace dlog::node
