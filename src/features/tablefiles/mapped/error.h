/// The error type for table files (memory-mapped key-value copies of a compacted topic), with
/// user-facing messages.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/error.h"
#include "tablefiles/tablefile/error.h"

namespace dlog::mapped {

enum class ErrorKind : std::uint8_t {
    kFile,     ///< The system could not open, map or write a file.
    kCorrupt,  ///< The file is truncated or has invalid contents.
    kUnfit,    ///< The file or the topic is not usable.
    /// The topic changed in a way that the file cannot catch up with by reading new records.
    kOutdated,
    kCluster,  ///< A request to the cluster failed; see `cause`.
};

struct Error {
    ErrorKind kind = ErrorKind::kFile;
    /// One sentence, without a final period.
    std::string text;
    client::Error cause = {};
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] Error error_of(tablefile::Error error, std::string_view path);
[[nodiscard]] Error error_of(client::Error error);
/// Converts an error of the `files` module.
[[nodiscard]] Error error_of(std::string text);

/// Converts the result of a lower-level module. A `tablefile` result also needs the file's `path`.
template <class T, class Other, class... Path>
[[nodiscard]] Result<T> converted(std::expected<T, Other> result, const Path&... path) {
    if (!result) return std::unexpected(error_of(std::move(result).error(), path...));
    if constexpr (std::is_void_v<T>) {
        return {};
    } else {
        return *std::move(result);
    }
}

}  // namespace dlog::mapped
