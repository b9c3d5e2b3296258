/// The reasons for which bytes cannot be read as a table.
#pragma once

#include <cstdint>
#include <expected>

namespace dlog::tablefile {

enum class Error : std::uint8_t {
    kNoTable,  ///< It does not begin like a table file.
    kNewer,    ///< A later version of DLog has written it.
    kCut,      ///< It is shorter than it says.
    kDamaged,  ///< A checksum or a size is wrong.
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::tablefile
