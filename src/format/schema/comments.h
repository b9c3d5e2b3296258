/// The setting `comments` of a topic: one line for each text of COMMENT ON, such as
/// `column price 'in cents'`.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace dlog::schema {

inline constexpr std::string_view kCommentsSetting = "comments";

struct Comment {
    std::string kind;  ///< "table", "column", "index" or "constraint"
    std::string name;  ///< empty for the table, which may also be a view or a sequence
    std::string text;

    bool operator==(const Comment&) const = default;
};

/// The error is a sentence without a full stop.
[[nodiscard]] std::expected<std::vector<Comment>, std::string> parse_comments(
    std::string_view text);
[[nodiscard]] std::string comments_text(const std::vector<Comment>& comments);

}  // namespace dlog::schema
