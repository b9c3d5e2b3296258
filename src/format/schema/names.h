/// Names of columns and indexes, as a topic's settings write them.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "base/quotes.h"

namespace dlog::schema {

[[nodiscard]] inline std::string quoted_if_needed(std::string_view name) {
    const auto is_letter = [](char c) { return (c >= 'a' && c <= 'z') || c == '_'; };
    const auto is_part = [&](char c) { return is_letter(c) || (c >= '0' && c <= '9'); };
    const bool is_plain =
        !name.empty() && is_letter(name.front()) && std::ranges::all_of(name, is_part);
    return is_plain ? std::string(name) : in_quotes(name, '"');
}

/// Like `quoted_if_needed`, for statements: it also quotes the words that SQL reserves.
[[nodiscard]] std::string quoted_name(std::string_view name);

}  // namespace dlog::schema
