/// Quoting of column and index names in topic settings.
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

/// Like `quoted_if_needed`, but also quotes reserved keywords, for use in SQL statements.
[[nodiscard]] std::string quoted_name(std::string_view name);

}  // namespace dlog::schema
