/// The `comments` topic setting: one line per COMMENT ON, such as `column price 'in cents'`.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

inline constexpr std::string_view kCommentsSetting = "comments";

struct Comment {
    std::string kind;  ///< "table", "column", "index" or "constraint"
    std::string name;  ///< empty for the table (or view or sequence) itself
    std::string text;

    bool operator==(const Comment&) const = default;
};

/// The error message has no final period.
[[nodiscard]] std::expected<std::vector<Comment>, std::string> parse_comments(
    std::string_view text);
[[nodiscard]] std::string comments_text(const std::vector<Comment>& comments);

}  // namespace dlog::schema
