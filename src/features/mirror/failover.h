/// Failover: promotes the mirror topics in the target cluster to ordinary, writable topics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "mirror/clusters.h"
#include "mirror/mirror.h"
#include "port/task.h"

namespace dlog::mirror {

struct FailedOver {
    std::vector<std::string> topics;
    /// False for an Apache Kafka source, whose topics still accept writes.
    bool is_source_fenced = false;
};

/// Copies the remaining records and group offsets, and promotes the mirror topics. A DLog source is
/// fenced first, and its topics then become mirror topics of the target. Any other source must
/// receive no writes for `quiet`. After a failure, every record is still in a cluster that will
/// keep it, and the call can be retried.
[[nodiscard]] port::Task<Result<FailedOver>> take_over(Sites& sites, MirrorConfig config,
                                                       Duration quiet);

/// The state of a mirror topic, which shows what a failover may lose if the source cluster is
/// unreachable.
struct CopyAtRisk {
    std::string topic;
    std::vector<Offset> ends = {};  ///< Indexed by partition.
    /// The newest timestamp among the last batches of all partitions.
    Timestamp newest = kNoTimestamp;
    /// Without a snapshot, the failover aborts these transactions, although the source may have
    /// committed them. A transaction counts once in each of its partitions.
    std::int64_t open_transactions = 0;
    /// The time of the source's snapshot to which the failover brings the topic, if any.
    Timestamp snapshot = kNoTimestamp;
};

/// Lists the selected mirror topics, or only those that follow the cluster with the id `source`.
/// Fails if they come from several source clusters.
[[nodiscard]] port::Task<Result<std::vector<CopyAtRisk>>> copies_at_risk(client::Cluster& target,
                                                                         Selection selection,
                                                                         bool uses_snapshots,
                                                                         std::string source = {});

/// Marks the pipelines among `copies` that are not at one snapshot with their inputs and outputs
/// (transfer/pipeline_copies.h). Call it before `promote_all`.
[[nodiscard]] port::Task<Result<void>> mark_unaligned_pipelines(Sites& sites,
                                                                std::vector<CopyAtRisk> copies);

/// Promotes the mirror topics, with the inputs of live views first. If it `rolls_forward`, it first
/// brings the tables to a snapshot (roll_forward.h). Safe to retry.
/// Returns the promoted topics, which differ from `topics` if the last round has DDL.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> promote_all(
    Sites& sites, std::vector<std::string> topics, bool rolls_forward);

}  // namespace dlog::mirror
