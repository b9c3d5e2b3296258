/// Column file metrics, summed over the engine processes that reported them.
#pragma once

#include <cstdint>

#include "node/metric_sums.h"
#include "wire/ipc/messages/sessions.h"

namespace dlog::supervisor {

/// Validates the numbers reported by an engine, which is untrusted.
[[nodiscard]] bool is_possible(const ipc::ColumnUsage& usage);

/// The members mirror `contract::ColumnUsage`.
struct ColumnCounts {
    std::uint64_t file_count = 0;
    std::uint64_t bytes = 0;
    std::uint64_t segment_count = 0;
    std::uint64_t segment_bytes = 0;
    std::uint64_t made_rows = 0;
    std::uint64_t merged_rows = 0;
    std::uint64_t copied_files = 0;
    std::uint64_t corrupt_files = 0;
    std::uint64_t failed_jobs = 0;

    void add_running(const ipc::ColumnUsage& usage);
    /// Adds the counters of an exited process, but not its file counts and sizes.
    void add_ended(const ipc::ColumnUsage& usage);
    void measure(node::MetricSums& sums) const;
};

}  // namespace dlog::supervisor
