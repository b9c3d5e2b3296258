/// Files that no other node can restore are stored twice, so that damage to one copy loses nothing
/// (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018, §3.3).
#pragma once

#include <array>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/log.h"
#include "port/disk.h"
#include "port/task.h"

namespace dlog::port {

inline constexpr std::string_view kCopySuffix = ".copy";

/// Returns `path` and the path of its copy.
[[nodiscard]] inline std::array<std::string, 2> copies_of(const std::string& path) {
    return {path, path + std::string(kCopySuffix)};
}

/// Returns `name` without the suffix of a copy.
[[nodiscard]] inline std::string_view original_of(std::string_view name) {
    if (name.ends_with(kCopySuffix)) name.remove_suffix(kCopySuffix.size());
    return name;
}

struct FileContents {
    std::string path;
    Buffer bytes;
};

/// Like `replace_file`, for both copies of several files in one directory, with two syncs in all. A
/// crash can leave any mix of old and new files.
[[nodiscard]] Task<DiskResult<void>> replace_copies(Disk& disk, std::vector<FileContents> files);

/// True if a read failed because of the file, so that the other copy may still be readable.
[[nodiscard]] inline bool is_damage(DiskError error) {
    return error == DiskError::kNotFound || error == DiskError::kIo;
}

/// Logs that the file at `path` is missing or corrupt, and that the other copy is used.
void report_damaged_copy(LogSink& log, const std::string& path);

}  // namespace dlog::port
