/// Formats a number of bytes for people.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>

#include "base/decimal.h"

namespace dlog {

/// Returns "512 B" or "12.3 MB", in powers of 1000.
[[nodiscard]] inline std::string size_text(std::uint64_t bytes) {
    static constexpr const char* kUnits[] = {" B", " kB", " MB", " GB", " TB"};
    auto number = static_cast<double>(bytes);
    std::size_t unit = 0;
    for (; number >= 1000 && unit + 1 < std::size(kUnits); ++unit) number /= 1000;
    return decimal(number, unit == 0 ? 0 : 1) + kUnits[unit];
}

}  // namespace dlog
