/// The commands that change the state of automatic failover, and its report.
#pragma once

#include <string>

#include "client/cluster.h"
#include "mirror/automatic/decisions.h"
#include "mirror/clusters.h"
#include "mirror/topic_pairs.h"
#include "port/task.h"

namespace dlog::mirror {

struct ArmingConfig {
    Selection topics = {};  ///< Must equal the mirror's.
    Duration lease = seconds(10);
    /// The longest period of acknowledged writes that a failover may lose. It includes the lease.
    Duration max_lag = seconds(30);
};

/// Makes the source's nodes require a lease, and then allows the failover. Fails unless the three
/// clusters differ, all nodes of the source respond, and a mirror and a guard run. Safe to retry.
[[nodiscard]] port::Task<Result<void>> arm_failover(Sites& sites, client::Cluster& witness,
                                                    ArmingConfig config);

/// Makes a failover impossible at the target, and then lets the source write without a lease. Fails
/// after a failover. `is_forced` skips the target, which must then be lost for good.
[[nodiscard]] port::Task<Result<void>> disarm_failover(Sites& sites, bool is_forced);

/// Returns the target's record. It is empty if failover was never armed, or if the caller has no
/// privileges on `__mirror.*`.
[[nodiscard]] port::Task<Result<FailoverRecord>> read_failover_record(client::Cluster& target);

/// Ends the renewals for a source whose mirror topics an operator is about to promote. Returns
/// false if failover is not armed for exactly these topics.
[[nodiscard]] port::Task<Result<bool>> note_forced_failover(client::Cluster& target,
                                                            Selection topics);

/// After a failover, sets `mirror.source` on the old source's topics, and then disarms it. Does
/// nothing if there was no failover from this source. Fails while topics are still being promoted.
[[nodiscard]] port::Task<Result<void>> fence_old_source(Sites& sites);

/// Describes the stage and the possible loss, in lines that end with a line break.
[[nodiscard]] std::string failover_text(const FailoverRecord& record);
[[nodiscard]] std::string failover_json(const FailoverRecord& record);

}  // namespace dlog::mirror
