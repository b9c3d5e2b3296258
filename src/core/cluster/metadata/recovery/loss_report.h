/// Estimates the probability of data loss when several nodes fail at once.
#pragma once

#include <cstddef>
#include <vector>

#include "metadata/state.h"

namespace dlog::metadata {

/// The risk when `failed` nodes, chosen uniformly at random, fail permanently at the same time.
struct LossLine {
    std::size_t failed = 0;
    /// The probability that some record is lost, given the actual replica placement.
    double placed = 0;
    /// The probability that some record is lost, if each partition were placed on random nodes.
    double random = 0;
};

/// The data loss risk of a cluster. It assumes that each replica holds all records, although the
/// newest records may be on only a write quorum. With record-level replication
/// (replication.mode=record), it assumes that any `write.quorum` replicas may be the only ones that
/// hold a record.
struct LossReport {
    std::size_t nodes = 0;
    std::size_t partitions = 0;
    /// The number of distinct node sets that may be the only holders of a record.
    std::size_t replica_sets = 0;
    /// One line for each number of failed nodes from 1 to min(nodes, 5).
    std::vector<LossLine> lines;
};

[[nodiscard]] LossReport loss_report(const State& state);

}  // namespace dlog::metadata
