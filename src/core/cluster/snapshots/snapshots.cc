#include "snapshots/snapshots.h"

#include "node/metric_sums.h"
#include "snapshots/leader_cuts.h"
#include "snapshots/push.h"
#include "snapshots/read_quorum.h"

namespace dlog::snapshots {

std::vector<node::Call> Snapshots::calls() {
    return {{replicas::kClockCall, serve_clock_call},
            {replicas::kCutsCall, serve_cuts_call},
            {replicas::kPushCall, serve_push_call},
            {replicas::kReadQuorumCall, serve_ends_call}};
}

void Snapshots::measure(node::MetricSums& sums) const {
    sums.counter("dlog_snapshots_total", "Requests for the cuts of partitions at a snapshot.",
                 counters_.snapshots);
    sums.counter("dlog_snapshot_polls_total", "Polls of the nodes' clocks.", poll_.count());
    sums.counter("dlog_snapshot_pushes_total",
                 "Times that a reader pushed open transactions at their coordinators.",
                 counters_.pushes);
    sums.counter("dlog_snapshot_retries_total",
                 "Retries for a leader, a coordinator or a node's clock that was unavailable.",
                 counters_.retries);
    sums.counter("dlog_quorum_reads_total", "Reads of a partition that its read quorum confirmed.",
                 counters_.confirmed_reads);
    sums.counter("dlog_quorum_read_failures_total",
                 "Reads of a partition that were rejected without their read quorum.",
                 counters_.unconfirmed_reads);
}

}  // namespace dlog::snapshots
