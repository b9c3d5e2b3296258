/// Checks the files in a data directory that are not part of a partition log.
#pragma once

#include <cstdint>
#include <string>

namespace dlog::cli {

enum class FileState : std::uint8_t {
    kValid,
    kLeftover,  ///< The next startup removes it, or it is never read.
    kCorrupt,
    kUnknown,  ///< The file name is not one that dlog uses.
};

struct FileCondition {
    FileState state = FileState::kValid;
    std::string text = {};  ///< describes the problem; empty if there is none
};

/// Validates the file as node startup would (docs/formats/data-directory.md).
[[nodiscard]] FileCondition check_other_file(const std::string& path);

}  // namespace dlog::cli
