#include "control/replica_repair.h"

#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/log.h"
#include "control/replica_fetch.h"
#include "node/core.h"
#include "port/clock.h"
#include "port/spawn.h"
#include "record/batch.h"
#include "record/run.h"
#include "replicas/cluster.h"
#include "replicas/member.h"

namespace dlog::control {

using partition::PartitionPtr;
using port::Task;
using replicas::ReplicaPtr;

namespace {

constexpr Duration kRepairInterval = seconds(1);
constexpr Duration kRepairRetryPause = seconds(30);

enum class RepairOutcome { kRepaired, kFailed, kIncompatible };

/// By damaged range: the nodes whose copy of it does not fit here, usually because of compaction.
/// The repair skips these nodes, because a retry would transfer the whole range and fail again.
using IncompatibleNodes =
    std::map<std::tuple<consensus::raft::GroupId, Offset, Offset>, std::set<NodeId>>;

/// Whether `bytes` begin at the first offset of `piece`, and the range's offsets and bytes can
/// still end together.
bool piece_fits(const storage::Damage& piece, ByteView bytes, const storage::Damage& range) {
    const auto first = record::BatchSplitter(bytes).next();
    if (first && *first && (*first)->header.base_offset != piece.first_offset) return false;
    if (piece.next_offset == range.next_offset) return piece.end_position == range.end_position;
    return piece.next_offset < range.next_offset && piece.end_position < range.end_position;
}

/// Copies the range from `node` in pieces, since it can be a whole segment.
Task<RepairOutcome> mend_from(node::Core* core, PartitionPtr partition, NodeId node,
                              storage::Damage damage) {
    const LeaderEpoch last_epoch = partition->epoch_of(damage.next_offset - 1);
    storage::Damage piece = damage;
    while (!core->stopping.is_raised()) {
        const RecordRange rest{.first = piece.first_offset,
                               .next = damage.next_offset,
                               .last_epoch = last_epoch,
                               .max_bytes = kRecordsCallBytes};
        auto bytes = co_await ask_for_records(*core, node, partition->key(), rest);
        if (!bytes) break;
        piece.next_offset = record::first_stretch(bytes->view()).next_offset;
        piece.end_position = piece.position + bytes->size();
        if (!co_await partition->mend(piece, *bytes)) {
            if (piece_fits(piece, bytes->view(), damage)) break;
            co_return RepairOutcome::kIncompatible;
        }
        if (piece.next_offset == damage.next_offset) co_return RepairOutcome::kRepaired;
        piece.first_offset = piece.next_offset;
        piece.position = piece.end_position;
    }
    co_return RepairOutcome::kFailed;
}

/// The first voter that has the records gives them.
Task<bool> mend(node::Core* core, ReplicaPtr replica, storage::Damage damage,
                std::set<NodeId>* incompatible) {
    const PartitionPtr& partition = replica->partition();
    if (damage.next_offset > partition->high_watermark()) co_return false;
    for (const NodeId node : replica->group().history().configuration().nodes()) {
        if (node == core->config.node_id || core->stopping.is_raised()) continue;
        if (incompatible->contains(node)) continue;
        const RepairOutcome outcome = co_await mend_from(core, partition, node, damage);
        if (outcome == RepairOutcome::kIncompatible) {
            incompatible->insert(node);
            core->ports.log.error(
                "damaged records cannot be repaired from a replica that stores them differently: "
                "if no other replica repairs them, move the partition off this node, or start the "
                "node with an empty data directory",
                {{"topic", partition->key().topic},
                 {"partition", partition->key().partition},
                 {"first_offset", damage.first_offset},
                 {"next_offset", damage.next_offset},
                 {"node", node}});
        }
        if (outcome != RepairOutcome::kRepaired) continue;
        core->ports.log.info("damaged records were written anew from another node",
                             {{"topic", partition->key().topic},
                              {"partition", partition->key().partition},
                              {"first_offset", damage.first_offset},
                              {"next_offset", damage.next_offset},
                              {"node", node}});
        co_return true;
    }
    co_return false;
}

/// False when something is left.
Task<bool> mend_all(node::Core* core, IncompatibleNodes* incompatible) {
    IncompatibleNodes earlier = std::exchange(*incompatible, {});
    bool is_done = true;
    for (const ReplicaPtr& replica : core->shared.cluster->at(core->id()).replicas().all()) {
        for (const storage::Damage& damage : replica->partition()->damages()) {
            if (core->stopping.is_raised()) co_return false;
            const std::tuple range(replicas::group_id_of(replica->partition()->key()),
                                   damage.first_offset, damage.next_offset);
            if (co_await mend(core, replica, damage, &earlier[range])) continue;
            incompatible->insert(earlier.extract(range));
            is_done = false;
        }
    }
    co_return is_done;
}

}  // namespace

Task<void> mend_replicas(node::Core* core) {
    const port::Gate::Hold hold = core->work.enter();
    port::Clock& clock = core->ports.clock;
    IncompatibleNodes incompatible;
    std::uint64_t seen = 0;
    Instant next_try = kNever;
    while (co_await core->stopping.pause_for(clock, kRepairInterval)) {
        const std::uint64_t found = core->shard.damaged_ranges();
        if (found == seen && clock.now() < next_try) continue;
        seen = found;
        next_try =
            co_await mend_all(core, &incompatible) ? kNever : clock.now() + kRepairRetryPause;
    }
}

}  // namespace dlog::control
