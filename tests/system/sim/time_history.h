/// Checks the timestamps of whole nodes (docs/decisions/0040-commit-timestamps.md):
/// - Timestamps do not decrease along a log, and all replicas agree on them outside gaps.
/// - Once a leader has served a read at a timestamp, no leader appends at or below it.
/// - A commit timestamp is above the transaction's batches, equal in all its markers, and below the
///   markers' own timestamps.
/// - A cut contains all records of a transaction that committed up to its timestamp, and none of
///   another. With the previous rule, the cuts of all partitions contain transactions whole.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/random.h"
#include "history.h"
#include "partition/partition.h"
#include "port/task.h"
#include "record/end_marker.h"
#include "storage/timestamps/commit_page.h"
#include "storage/timestamps/cut.h"

namespace dlog::node {
struct Core;
}

namespace dlog::simtest {

/// Collects what all replicas report. It outlives the nodes.
class TimeHistory {
  public:
    /// `steps_topic` has the transactions of transactions.h.
    TimeHistory(History& history, std::string steps_topic)
        : history_(history), steps_topic_(std::move(steps_topic)) {}

    /// Inspects the core's partitions periodically, until its node stops.
    port::Task<void> watch(node::Core* core);
    /// The number of transactions that were checked against a cut.
    [[nodiscard]] std::uint64_t cut_checks() const { return cut_checks_; }

  private:
    struct Bounds {
        HybridTime earliest;
        HybridTime latest = kHybridTimeMax;
    };
    /// The part of a transaction in one partition.
    struct Part {
        std::uint64_t attempt = 0;
        std::vector<Offset> batches;
        Offset marker_offset;
        record::EndMarker marker;
    };
    struct TimedLog {
        std::string name;
        std::vector<Bounds> offsets;
        Offset scanned;
        std::map<ProducerId, Part> open;
        std::vector<Part> ended;
    };

    port::Task<void> inspect(node::Core* core, partition::PartitionPtr partition, Offset* seen,
                             Random* random);
    void note_entries(TimedLog& log, const storage::CommitPage& page);
    void narrow(TimedLog& log, Offset offset, Bounds bounds, std::string_view rule);
    port::Task<void> serve_read(node::Core* core, partition::PartitionPtr partition, TimedLog* log);
    void note_batches(TimedLog& log, ByteView batches);
    void note_end(TimedLog& log, Part part);
    port::Task<void> check_cut(partition::PartitionPtr partition, TimedLog* log, Random* random);

    History& history_;
    const std::string steps_topic_;
    std::map<std::pair<TopicId, PartitionId>, TimedLog> logs_;
    std::map<std::uint64_t, HybridTime> commit_times_;  ///< by attempt
    std::uint64_t cut_checks_ = 0;
};

}  // namespace dlog::simtest
