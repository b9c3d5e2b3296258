/// Plans the cleanup of an interrupted compaction at startup.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "storage/checkpoint.h"
#include "storage/segment.h"

namespace dlog::storage {

/// Steps to execute in order, followed by a directory sync, before log recovery.
struct SwapRepairs {
    /// Files to remove: uncommitted rewritten segments, and the files that a committed one
    /// replaces.
    std::vector<std::string> remove;
    /// The swap file to rename afterwards to the segment file of its base offset.
    std::optional<SwapFileName> finish;
};

/// `names` are the directory's entries, and `checkpoint` is null unless it is valid. The checkpoint
/// decides whether a swap file is part of the log. Without a checkpoint the swap is finished, since
/// the file is equivalent to the segments that it replaces.
[[nodiscard]] SwapRepairs plan_swap_repairs(const std::vector<std::string>& names,
                                            const LogImage* checkpoint);

/// Returns the files to delete before the swap file is renamed: all segment and index files in its
/// offset range, except the .log that the rename overwrites.
[[nodiscard]] std::vector<std::string> replaced_files(const std::vector<std::string>& names,
                                                      const SwapFileName& swap);

}  // namespace dlog::storage
