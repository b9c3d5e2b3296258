/// The FROM clause of a `Select`, and the placeholders in its expressions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "dlog/query/select.h"

namespace dlog::sdk {

// These control characters never occur in literals or names (see `literal`, `quoted_name`).
inline constexpr char kMarkBegin = '\x01';  ///< followed by a number
inline constexpr char kMarkEnd = '\x02';
/// Precedes a function that may be volatile, or may depend on or change the number of rows. Later
/// steps do not copy such a call, and the optimizer neither moves nor removes it.
inline constexpr char kOpaque = '\x03';

[[nodiscard]] inline bool has_opaque(const std::vector<std::string>& columns) {
    return std::ranges::any_of(columns,
                               [](const std::string& sql) { return sql.contains(kOpaque); });
}

/// A topic or a subquery, and its join to the sources before it.
struct Select::Source {
    enum class Join : std::uint8_t { kCross, kInner, kLeft };

    std::string mark;
    std::vector<std::string> names;  ///< The column names, as they follow the mark and a dot.
    std::string topic = {};          ///< The quoted name. Empty for a subquery.
    std::string at = {};             ///< The topic's AT clause.
    /// The subquery, or the branches of a UNION ALL. They may refer to earlier sources.
    std::vector<Select> branches = {};
    Join join = Join::kCross;
    std::vector<std::string> on = {};
};

/// Returns a table alias that is unique in this process.
[[nodiscard]] std::string new_mark();

/// Replaces each placeholder table alias in the string with the result of `rename`.
template <class Rename>
std::string renamed(std::string_view text, Rename rename) {
    std::string all;
    while (true) {
        const std::size_t begin = text.find(kMarkBegin);
        all += text.substr(0, begin);
        if (begin == std::string_view::npos) return all;
        const std::size_t end = text.find(kMarkEnd, begin);
        DLOG_ASSERT(end != std::string_view::npos, begin);
        all += rename(std::string(text.substr(begin, end + 1 - begin)));
        text.remove_prefix(end + 1);
    }
}

}  // namespace dlog::sdk
