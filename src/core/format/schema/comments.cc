#include "schema/comments.h"

#include "base/text.h"
#include "schema/names.h"
#include "schema/sql_parts.h"

namespace dlog::schema {

std::expected<std::vector<Comment>, std::string> parse_comments(std::string_view text) {
    if (!is_utf8(text)) return std::unexpected("the comments are not valid UTF-8");
    std::vector<Comment> comments;
    for (SqlReader reader(text); !reader.is_at_end();) {
        if (reader.take_sign(';')) continue;
        auto kind = take_identifier(reader);
        auto name = kind == "table" ? std::optional<std::string>("") : take_identifier(reader);
        auto words = take_string(reader);
        if (!kind || !name || !words) {
            return std::unexpected(
                "comment " + std::to_string(comments.size() + 1) +
                " must be a kind, a name and a string, such as column price 'in cents'");
        }
        comments.push_back({*std::move(kind), *std::move(name), *std::move(words)});
    }
    return comments;
}

std::string comments_text(const std::vector<Comment>& comments) {
    std::string text;
    for (const Comment& comment : comments) {
        if (!text.empty()) text += '\n';
        text += comment.kind + ' ';
        if (!comment.name.empty()) text += quoted_if_needed(comment.name) + ' ';
        text += in_quotes(comment.text, '\'');
    }
    return text;
}

}  // namespace dlog::schema
