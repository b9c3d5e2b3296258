/// Errors from reading a table file.
#pragma once

#include <cstdint>
#include <expected>

namespace dlog::tablefile {

enum class Error : std::uint8_t {
    kNoTable,  ///< The magic number is wrong.
    kNewer,    ///< A newer version of DLog wrote the file.
    kCut,      ///< The file is truncated.
    kCorrupt,  ///< A checksum or a size is wrong.
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::tablefile
