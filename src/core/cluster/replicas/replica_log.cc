#include "replicas/replica_log.h"

#include <algorithm>
#include <functional>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/log_integrity.h"
#include "base/result.h"
#include "partition/shard.h"
#include "replicas/group_journal.h"
#include "replicas/replica.h"

namespace dlog::replicas {

namespace {

/// Journals `found`, but at most `worst`. Returns false if the journal cannot be written.
port::Task<bool> distrust(ReplicaLogs logs, partition::PartitionKey key, LogIntegrity worst,
                          LogIntegrity found) {
    const consensus::raft::GroupId group = group_id_of(key);
    const LogIntegrity integrity =
        std::max(std::min(found, worst), logs.journal.find(group)->integrity);
    if (integrity == LogIntegrity::kDamaged) {
        logs.ports.log.error("a replica's log is damaged, and will be copied from the leader",
                             {{"topic", key.topic}, {"partition", key.partition}});
    }
    const auto noted = co_await logs.journal.note(
        consensus::raft::IntegrityNote{.group = group, .integrity = integrity});
    co_return noted.has_value();
}

/// True if the log cannot be the one that the journal describes.
bool contradicts(const consensus::raft::GroupState& state, const partition::Partition& log,
                 NodeId self) {
    const auto history =
        consensus::raft::recover_history(state, log.first_offset(), log.log_end_offset());
    if (!history) return true;
    const bool has_records = log.first_offset() < log.log_end_offset() && !log.epochs().empty();
    if (has_records && log.epochs().back().epoch > history->end().term) return true;
    // A log that has lost the addition of the other voters would elect itself.
    return state.integrity == LogIntegrity::kSuspect &&
           history->configuration().nodes() == std::vector{self};
}

}  // namespace

port::Task<partition::Result<partition::PartitionPtr>> open_replica_log(ReplicaLogs logs,
                                                                        partition::PartitionKey key,
                                                                        storage::LogConfig config) {
    const consensus::raft::GroupId group = group_id_of(key);
    const consensus::raft::GroupState* const known = logs.journal.find(group);
    partition::RaftEvidence evidence;
    if (known != nullptr) {
        for (const auto& epoch : known->epochs) evidence.epochs.append(epoch.term, epoch.start);
    }
    if (known == nullptr || !has_other_voters(*known, logs.self)) {
        co_return co_await logs.shard.open(std::move(key), config, kNoEpoch, std::move(evidence));
    }
    // A log with the only copy of records must not be replaced.
    const bool has_only_copies =
        config.spreads_records && known->epochs.back().configuration.voters.write_quorum == 1;
    const LogIntegrity worst = has_only_copies ? LogIntegrity::kSuspect : LogIntegrity::kDamaged;
    evidence.on_damage = std::bind_front(distrust, logs, key, worst);
    auto opened = co_await logs.shard.open(key, config, kNoEpoch, std::move(evidence));
    if (!opened && opened.error() == partition::Error::kCorrupt && has_only_copies) {
        co_return unexpected(partition::Error::kStorageFailed);
    }
    DLOG_CO_TRY_ASSIGN(partition::PartitionPtr log, std::move(opened));
    const consensus::raft::GroupState& state = *logs.journal.find(group);
    if (state.integrity == LogIntegrity::kDamaged || !contradicts(state, *log, logs.self)) {
        co_return log;
    }
    if (has_only_copies) {
        logs.ports.log.error(
            "a replica's log contradicts its Raft journal; it stays offline, because it has the "
            "only copy of some records",
            {{"topic", key.topic}, {"partition", key.partition}});
    } else if (co_await distrust(logs, key, worst, LogIntegrity::kDamaged)) {
        co_return log;
    }
    co_await logs.shard.close(group.topic, group.partition);
    co_return unexpected(partition::Error::kStorageFailed);
}

}  // namespace dlog::replicas
