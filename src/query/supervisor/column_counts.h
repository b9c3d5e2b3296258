/// The metrics of column files, summed over the processes that have told them.
#pragma once

#include <cstdint>

#include "ipc/messages/sessions.h"
#include "node/metric_sums.h"

namespace dlog::supervisor {

/// Whether an honest engine could have sent these numbers.
[[nodiscard]] bool is_possible(const ipc::ColumnUsage& usage);

/// The members are those of `contract::ColumnUsage`.
struct ColumnCounts {
    std::uint64_t file_count = 0;
    std::uint64_t bytes = 0;
    std::uint64_t made_rows = 0;
    std::uint64_t merged_rows = 0;
    std::uint64_t copied_files = 0;
    std::uint64_t damaged_files = 0;
    std::uint64_t failed_jobs = 0;

    void add_running(const ipc::ColumnUsage& usage);
    /// Adds the work of a process, but not its files.
    void add_ended(const ipc::ColumnUsage& usage);
    void measure(node::MetricSums& sums) const;
};

}  // namespace dlog::supervisor
