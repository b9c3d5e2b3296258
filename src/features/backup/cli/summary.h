/// The totals that the commands report about a backup.
#pragma once

#include <cstdint>
#include <string>

#include "backup/manifest.h"

namespace dlog::cli {

/// Totals over a backup's partitions and files.
struct BackupTotals {
    std::uint64_t partition_count = 0;
    std::uint64_t record_count = 0;
    std::uint64_t size_bytes = 0;
    /// The size of the files that this backup wrote, excluding those reused from earlier backups.
    std::uint64_t own_bytes = 0;
};
[[nodiscard]] BackupTotals totals_of(const backup::Manifest& manifest);
[[nodiscard]] std::string summary_json(const backup::Manifest& manifest, bool is_finished);

}  // namespace dlog::cli
