#include "supervisor/column_counts.h"

#include <algorithm>

namespace dlog::supervisor {

bool is_possible(const ipc::ColumnUsage& usage) {
    return std::min({usage.file_count, usage.bytes, usage.made_rows, usage.merged_rows,
                     usage.copied_files, usage.damaged_files, usage.failed_jobs}) >= 0;
}

void ColumnCounts::add_running(const ipc::ColumnUsage& usage) {
    file_count += static_cast<std::uint64_t>(usage.file_count);
    bytes += static_cast<std::uint64_t>(usage.bytes);
    add_ended(usage);
}

void ColumnCounts::add_ended(const ipc::ColumnUsage& usage) {
    made_rows += static_cast<std::uint64_t>(usage.made_rows);
    merged_rows += static_cast<std::uint64_t>(usage.merged_rows);
    copied_files += static_cast<std::uint64_t>(usage.copied_files);
    damaged_files += static_cast<std::uint64_t>(usage.damaged_files);
    failed_jobs += static_cast<std::uint64_t>(usage.failed_jobs);
}

void ColumnCounts::measure(node::MetricSums& sums) const {
    sums.gauge("dlog_sql_column_files", "Column files of the processes of SQL that run.",
               file_count);
    sums.gauge("dlog_sql_column_bytes", "What those files take on disk.", bytes);
    sums.counter("dlog_sql_column_rows_made_total",
                 "Rows that went from records into column files.", made_rows);
    sums.counter("dlog_sql_column_rows_merged_total",
                 "Rows that went from column files into other ones.", merged_rows);
    sums.counter("dlog_sql_column_files_copied_total",
                 "Column files that came from another node or process.", copied_files);
    sums.counter("dlog_sql_column_files_damaged_total",
                 "Column files that were damaged, and removed. Their records are read instead.",
                 damaged_files);
    sums.counter("dlog_sql_column_jobs_failed_total",
                 "Attempts to write a column file that failed.", failed_jobs);
}

}  // namespace dlog::supervisor
