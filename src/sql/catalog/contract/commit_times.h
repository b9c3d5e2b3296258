/// A part of a partition's commit index (docs/decisions/0040-commit-timestamps.md).
#pragma once

#include <cstdint>
#include <vector>

namespace dlog::contract {

/// Timestamps are in nanoseconds since 1970, and 0 if they are unknown.
struct CommitTimes {
    /// The batches from the previous run's end up to `end`.
    struct Run {
        std::int64_t end = 0;
        std::int64_t time_ns = 0;
        /// False if a crash has left only an upper bound.
        bool is_exact = false;
    };
    /// A transaction whose marker is within the runs. It commits after its batches were appended.
    struct Transaction {
        std::int64_t producer = 0;
        std::int64_t first = 0;
        std::int64_t marker = 0;
        std::int64_t time_ns = 0;
    };

    std::vector<Run> runs = {};
    std::vector<Transaction> transactions = {};
};

}  // namespace dlog::contract
