/// The times and limits that all groups of a node work with.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/time.h"
#include "consensus/raft/progress.h"
#include "consensus/raft/spread.h"

namespace dlog::consensus::raft {

/// How far ordinary elections and clock skew may take a term ahead of the clock, in seconds.
inline constexpr std::int32_t kClockMarginS = 3600;

struct GroupOptions {
    /// A node without a leader becomes a candidate within this time, at random. If it does not win,
    /// it tries again after once to twice `election_retry`: together the budget for an election.
    Duration election_stagger = milliseconds(80);
    Duration election_retry = milliseconds(150);
    /// A new leader that enough followers have not answered within this time gives its place up.
    Duration activation = milliseconds(1'000);
    /// How long a leader waits for the one it hands over to.
    Duration handover = milliseconds(500);
    /// The wall clock at the node's start, as a term. A restarted replica that has not seen a
    /// leader yet campaigns with at least this term: all replicas may have been restored from old
    /// copies, and readers identify records by offset and term.
    LeaderEpoch clock_term = kNoEpoch;
    /// The terms that such a replica skips instead if its term is more than kClockMarginS ahead of
    /// `clock_term`, as after a rescue. The number differs from start to start.
    std::int32_t restart_skip = 0;
    FlowLimits flow;
    SpreadOptions spread;
};

}  // namespace dlog::consensus::raft
