/// Parses comma-separated settings.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/split.h"
#include "base/trim.h"

namespace dlog::daemon {

/// Splits `text` at commas, trims whitespace and drops empty items.
[[nodiscard]] inline std::vector<std::string> parts_of(std::string_view text) {
    std::vector<std::string> parts;
    for (const std::string_view part : split_at(text, ',')) {
        if (!trim(part).empty()) parts.emplace_back(trim(part));
    }
    return parts;
}

}  // namespace dlog::daemon
