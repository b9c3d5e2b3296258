#include "supervisor/column_counts.h"

#include <algorithm>

namespace dlog::supervisor {

bool is_possible(const ipc::ColumnUsage& usage) {
    return std::min({usage.file_count, usage.bytes, usage.segment_count, usage.segment_bytes,
                     usage.made_rows, usage.merged_rows, usage.copied_files, usage.corrupt_files,
                     usage.failed_jobs}) >= 0 &&
           usage.segment_count <= usage.file_count && usage.segment_bytes <= usage.bytes;
}

void ColumnCounts::add_running(const ipc::ColumnUsage& usage) {
    file_count += static_cast<std::uint64_t>(usage.file_count);
    bytes += static_cast<std::uint64_t>(usage.bytes);
    segment_count += static_cast<std::uint64_t>(usage.segment_count);
    segment_bytes += static_cast<std::uint64_t>(usage.segment_bytes);
    add_ended(usage);
}

void ColumnCounts::add_ended(const ipc::ColumnUsage& usage) {
    made_rows += static_cast<std::uint64_t>(usage.made_rows);
    merged_rows += static_cast<std::uint64_t>(usage.merged_rows);
    copied_files += static_cast<std::uint64_t>(usage.copied_files);
    corrupt_files += static_cast<std::uint64_t>(usage.corrupt_files);
    failed_jobs += static_cast<std::uint64_t>(usage.failed_jobs);
}

void ColumnCounts::measure(node::MetricSums& sums) const {
    sums.gauge("dlog_sql_column_files", "Column files of running SQL engine processes.",
               file_count - segment_count);
    sums.gauge("dlog_sql_column_bytes", "Disk space used by column files.", bytes - segment_bytes);
    sums.gauge("dlog_sql_search_segments", "Segment files of fulltext and hnsw indexes.",
               segment_count);
    sums.gauge("dlog_sql_search_bytes", "Disk space used by fulltext and hnsw indexes.",
               segment_bytes);
    sums.counter("dlog_sql_column_rows_made_total", "Rows written from records to column files.",
                 made_rows);
    sums.counter("dlog_sql_column_rows_merged_total", "Rows rewritten by column file merges.",
                 merged_rows);
    sums.counter("dlog_sql_column_files_copied_total",
                 "Column files copied from another node or process.", copied_files);
    sums.counter("dlog_sql_column_files_damaged_total",
                 "Corrupt column files that were removed. Their records are read instead.",
                 corrupt_files);
    sums.counter("dlog_sql_column_jobs_failed_total", "Failed attempts to write a column file.",
                 failed_jobs);
}

}  // namespace dlog::supervisor
