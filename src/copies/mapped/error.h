/// Failures of table files, with a text for people.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "client/error.h"
#include "tablefile/error.h"

namespace dlog::mapped {

enum class ErrorKind : std::uint8_t {
    kFile,      ///< The system could not open, map or write a file.
    kDamaged,   ///< The file is cut, or has wrong bytes.
    kUnfit,     ///< This file or this topic cannot be used.
    kOutdated,  ///< The topic has changed in a way that its records do not tell.
    kCluster,   ///< See `cause`.
};

struct Error {
    ErrorKind kind = ErrorKind::kFile;
    /// One sentence, without a full stop.
    std::string text;
    client::Error cause = {};
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] Error error_of(tablefile::Error error, std::string_view path);
[[nodiscard]] Error error_of(client::Error error);
/// For the errors of the room `files`.
[[nodiscard]] Error error_of(std::string text);

/// Converts the result of a room below. That of `tablefile` needs the file's `path`.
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
