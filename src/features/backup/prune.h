/// Removes old backups, and the files that no other backup shares.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "base/time.h"
#include "port/task.h"

namespace dlog::backup {

struct PruneOptions {
    /// The number of newest backups to keep for each cluster and scope. If unset, all are kept.
    std::optional<std::size_t> keep = {};
    /// Despite `keep`, finished backups that started at or after this time are kept.
    std::optional<Timestamp> keep_since = {};
    /// If set, `keep` applies only to backups of this whole cluster, and counts only complete ones.
    /// A series of failed retries therefore displaces no complete backup.
    std::optional<std::string> cluster_id = {};
    /// Id prefixes of backups to remove, even if they are unreadable.
    std::vector<std::string> backups = {};
    /// Dry run: only reports what would be removed.
    bool is_dry = false;
};

struct Pruned {
    /// Finished backups, and unfinished ones that a later backup has superseded.
    std::vector<Listed> removed;
    std::size_t kept_count = 0;
    std::uint64_t file_count = 0;
    std::uint64_t size_bytes = 0;
};

/// May run concurrently with `create`. After a crash, every backup that is still listed is intact,
/// and the next call removes the orphaned files.
[[nodiscard]] port::Task<Result<Pruned>> prune(Destination at, PruneOptions options);

}  // namespace dlog::backup
