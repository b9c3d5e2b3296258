#include "snapshots/snapshots.h"

#include "node/metric_sums.h"
#include "snapshots/leader_cuts.h"
#include "snapshots/push.h"

namespace dlog::snapshots {

std::vector<node::Call> Snapshots::calls() {
    return {{replicas::kClockCall, serve_clock_call},
            {replicas::kCutsCall, serve_cuts_call},
            {replicas::kPushCall, serve_push_call}};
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
}

}  // namespace dlog::snapshots
