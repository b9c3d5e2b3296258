/// Fixed-point formatting of floating-point numbers.
#pragma once

#include <charconv>
#include <string>

#include "base/assert.h"

namespace dlog {

/// Formats the number with `digits` digits (at most 9) after the decimal point.
[[nodiscard]] inline std::string decimal(double number, int digits) {
    char text[320];  // the largest double has 309 integer digits
    const auto written =
        std::to_chars(text, text + sizeof text, number, std::chars_format::fixed, digits);
    DLOG_ASSERT(written.ec == std::errc(), digits);
    return {text, written.ptr};
}

}  // namespace dlog
