/// Fractions as text.
#pragma once

#include <charconv>
#include <string>

#include "base/assert.h"

namespace dlog {

/// The number with `digits` digits after the decimal point, at most 9.
[[nodiscard]] inline std::string decimal(double number, int digits) {
    char text[320];  // the greatest double has 309 digits before the point
    const auto written =
        std::to_chars(text, text + sizeof text, number, std::chars_format::fixed, digits);
    DLOG_ASSERT(written.ec == std::errc(), digits);
    return {text, written.ptr};
}

}  // namespace dlog
