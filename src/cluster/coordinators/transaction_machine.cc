#include "coordinators/transaction_machine.h"

#include <algorithm>
#include <cstdint>
#include <utility>

#include "base/log.h"
#include "coordinators/transactions.h"
#include "metadata/features.h"
#include "node/core.h"
#include "partition/hybrid_clock.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::coordinators {

using coordination::transaction::Liveness;

/// A batch cannot exceed a segment, and a record must fit in a batch with room to spare.
TransactionMachine::TransactionMachine(node::Core& core, const partition::PartitionPtr& log,
                                       const LedPartition& led)
    : core_(core),
      log_(log),
      led_(led),
      coordinator_(core.config.transactions,
                   static_cast<std::size_t>(log->config().segment_bytes / 2)) {}

std::expected<void, std::string> TransactionMachine::replay(const record::BatchHeader& batch,
                                                            const record::Record& one) {
    if (batch.is_control()) return {};
    return coordinator_.replay(one.key.value_or(ByteView{}), one.value);
}

TransactionMachine::Effects TransactionMachine::tick() {
    coordination::transaction::Tick report;
    if (replicas::Cluster* const cluster = core_.shared.cluster) {
        const auto& detector = cluster->config().failure_detector;
        report.detection_timeout = detector.support * detector.distance;
        // Without a lease, this node is probably the one that was paused or cut off.
        const bool may_suspect = log_->may_serve_reads();
        for (const auto& [node, registered] : core_.view->state().nodes()) {
            const auto& peer = cluster->at(core_.id()).links().peers().of(node);
            const Liveness silent =
                peer.heard_at == Instant{} ? Liveness::kUnknown : Liveness::kDown;
            report.nodes[node] = {
                .liveness = peer.is_supported || !may_suspect ? Liveness::kUp : silent,
                .incarnation =
                    std::max(peer.incarnation, static_cast<std::uint64_t>(registered.epoch.value)),
                .has_incarnation_in_ids = registered.feature_level >= metadata::kSqlOwnersLevel};
        }
    }
    report.nodes[core_.config.node_id] = {
        .liveness = Liveness::kUp,
        .incarnation = static_cast<std::uint64_t>(core_.shared.dir.meta.epoch.value),
        .has_incarnation_in_ids = true};
    for (const auto& [id, change] : core_.view->state().pending_changes()) {
        report.pinned_ids.insert(change->committer.transactional_id);
    }
    return step(std::move(report));
}

TransactionMachine::Effects TransactionMachine::step(const Input& input) {
    const auto* const end = std::get_if<coordination::transaction::End>(&input);
    coordination::transaction::Now at = now();
    // The decision is appended on this core, so its timestamp is not below the commit timestamp.
    at.hybrid = core_.shard.hybrid_clock().stamp(
        end != nullptr ? end->batches_until.value_or(HybridTime{}) : HybridTime{});
    return coordinator_.step(at, input);
}

void TransactionMachine::written(Effects effects) {
    for (coordination::transaction::Ended& one : effects.ended) {
        if (one.is_orphaned) {
            core_.ports.log.warn("aborted an SQL transaction whose node is down or has restarted",
                                 {{"transactional_id", one.transactional_id}});
        }
        core_.part<Transactions>().markers().add(led_, std::move(one));
    }
}

coordination::transaction::Now TransactionMachine::now() const {
    return {.instant = core_.ports.clock.now(), .wall = core_.ports.clock.wall_now()};
}

}  // namespace dlog::coordinators
