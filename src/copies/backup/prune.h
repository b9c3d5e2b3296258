/// Removes old backups, and the files that no other backup shares.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "port/task.h"

namespace dlog::backup {

struct PruneOptions {
    /// Keeps this many of the newest backups of each cluster and scope. Without a value it keeps
    /// all.
    std::optional<std::size_t> keep = {};
    /// The beginnings of ids. These backups are removed, even if they cannot be read.
    std::vector<std::string> backups = {};
    /// Only says what it would remove.
    bool is_dry = false;
};

struct Pruned {
    /// Finished backups, and unfinished ones that a later backup has replaced.
    std::vector<Listed> removed;
    std::size_t kept_count = 0;
    std::uint64_t file_count = 0;
    std::uint64_t size_bytes = 0;
};

/// It may run beside `create`. After a kill every backup that is still listed is whole, and the
/// next call removes the files that are left over.
[[nodiscard]] port::Task<Result<Pruned>> prune(Destination at, PruneOptions options);

}  // namespace dlog::backup
