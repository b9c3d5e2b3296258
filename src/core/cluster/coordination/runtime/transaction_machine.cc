#include "coordination/runtime/transaction_machine.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "base/log.h"
#include "coordination/runtime/transactions.h"
#include "node/core.h"
#include "partition/hybrid_clock.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::coordinators {

using coordination::transaction::Liveness;

namespace {

namespace transaction = coordination::transaction;

/// Returns the id whose last commit the coordinator would forget if it handled the input.
std::string_view reused_id(const transaction::Input& input) {
    if (const auto* start = std::get_if<transaction::Start>(&input)) return start->transactional_id;
    if (const auto* add = std::get_if<transaction::Add>(&input)) return add->transactional_id;
    const auto* const end = std::get_if<transaction::End>(&input);
    return end != nullptr && !end->is_commit ? end->transactional_id : std::string_view();
}

/// True if the id's last transaction has committed the rows of a change that is still pending.
bool decides_pending_change(transaction::Coordinator& coordinator, const transaction::Now& now,
                            const metadata::State& state, std::string_view id) {
    for (const auto& [change_id, change] : state.pending_changes()) {
        const metadata::Committer& committer = change->committer;
        if (id.empty() || committer.transactional_id != id) continue;
        const transaction::Producer producer{ProducerId(committer.producer_id),
                                             ProducerEpoch(committer.producer_epoch)};
        // Resolve would abort an open transaction. It changes no other.
        const transaction::Transaction* const open = coordinator.find_unfinished(producer.id);
        if (open != nullptr && !open->is_ending()) continue;
        const transaction::Effects resolved = coordinator.step(
            now, transaction::Resolve{.transactional_id = id, .producer = producer});
        DLOG_ASSERT(resolved.records.empty(), id);
        const auto& outcome = std::get<transaction::Outcome>(resolved.replies.at(0).message);
        if (outcome.commit_time > HybridTime{}) return true;
    }
    return false;
}

}  // namespace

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
                    std::max(peer.incarnation, static_cast<std::uint64_t>(registered.epoch.value))};
        }
    }
    report.nodes[core_.config.node_id] = {
        .liveness = Liveness::kUp,
        .incarnation = static_cast<std::uint64_t>(core_.shared.dir.meta.epoch.value)};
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
    if (!decides_pending_change(coordinator_, at, core_.view->state(), reused_id(input))) {
        return coordinator_.step(at, input);
    }
    // The commit is the only record of the change's outcome, so the client must retry later.
    const auto ticket_of = [](const auto& one) -> coordination::Ticket {
        if constexpr (requires { one.ticket; }) return one.ticket;
        return 0;
    };
    // Describe changes nothing, and supplies `wake_at`.
    Effects effects =
        coordinator_.step(at, transaction::Describe{.ticket = std::visit(ticket_of, input)});
    effects.replies.at(0).message =
        transaction::Outcome{protocol::ErrorCode::kConcurrentTransactions};
    return effects;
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
    return {.instant = core_.ports.clock.now(), .wall = core_.shard.wall_now()};
}

}  // namespace dlog::coordinators
