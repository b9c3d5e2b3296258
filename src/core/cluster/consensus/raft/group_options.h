/// Timeouts and limits shared by all Raft groups of a node.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/follower_progress.h"
#include "consensus/raft/record_replication.h"

namespace dlog::consensus::raft {

/// After a restart, terms are derived from the wall clock in seconds (see `clock_term`). This is
/// how far ordinary elections and clock skew may put a term ahead of that clock.
inline constexpr std::int32_t kClockMarginS = 3600;

struct GroupOptions {
    /// A node without a leader campaigns after a random delay of up to `election_stagger`. If it
    /// does not win, it retries after one to two times `election_retry`. Together they are the time
    /// budget for an election.
    Duration election_stagger = milliseconds(80);
    Duration election_retry = milliseconds(150);
    /// A new leader resigns if too few followers respond within this time.
    Duration activation = milliseconds(1'000);
    /// The timeout of a leadership transfer.
    Duration handover = milliseconds(500);
    /// The wall clock at the node's start, converted to a term. A restarted replica that has not
    /// seen a leader yet campaigns with at least this term. This avoids reusing a term if all
    /// replicas were restored from old copies, which matters because readers identify records by
    /// offset and term.
    LeaderEpoch clock_term = kNoEpoch;
    /// If a restarted replica's term is more than kClockMarginS ahead of `clock_term`, as after an
    /// unclean recovery, the replica skips this many terms instead of using the clock. The number
    /// differs on each start.
    std::int32_t restart_skip = 0;
    FlowLimits flow;
    SpreadOptions spread;
};

}  // namespace dlog::consensus::raft
