/// Checks the files in a data directory that are not part of a partition log.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "base/bytes.h"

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

struct KnownFile {
    std::string_view begin;
    std::string_view end;
    /// Validates a file's contents. Returns a description of the problem, or an empty string.
    std::string (*check)(ByteView bytes);
    bool is_stored_twice = false;
};

/// Validates the file as node startup would (docs/formats/data-directory.md). `files` take
/// precedence over the built-in checks.
[[nodiscard]] FileCondition check_other_file(const std::string& path,
                                             std::span<const KnownFile> files);

}  // namespace dlog::cli
