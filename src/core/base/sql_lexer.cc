#include "base/sql_lexer.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/sql_literal.h"

namespace dlog {

namespace {

/// Every non-ASCII byte counts as a letter.
bool is_word_start(char c) {
    return is_letter(c) || c == '_' || static_cast<std::uint8_t>(c) >= 128;
}

bool is_word_part(char c) {
    return is_word_start(c) || is_digit(c) || c == '$';
}

}  // namespace

bool SqlToken::is(std::string_view word) const {
    return kind == Kind::kWord && equal_ignoring_case(text, word);
}

std::string SqlToken::value() const {
    if (kind == Kind::kWord) return lower_ascii(text);
    auto decoded =
        kind == Kind::kName || kind == Kind::kString ? decode_literal(text) : std::nullopt;
    return decoded ? *std::move(decoded) : std::string(text);
}

void SqlLexer::skip_whitespace() {
    while (true) {
        text_.remove_prefix(skip_line_space(text_, 0));
        if (!text_.starts_with("/*")) return;
        skip_comment();
    }
}

/// Block comments can be nested.
void SqlLexer::skip_comment() {
    int depth = 0;
    do {
        const bool opens = text_.starts_with("/*");
        const bool closes = text_.starts_with("*/");
        depth += (opens ? 1 : 0) - (closes ? 1 : 0);
        text_.remove_prefix(opens || closes ? 2 : 1);
    } while (depth > 0 && !text_.empty());
    if (depth > 0) open_ = '*';
}

std::size_t SqlLexer::quoted_size(char quote, bool has_escapes) {
    if (const auto size = quoted_literal_size(text_, has_escapes)) return *size;
    open_ = quote;
    return text_.size();
}

/// Returns 0 if no dollar-quoted string starts here.
std::size_t SqlLexer::dollar_string_size() {
    const std::size_t tag_end = text_.find('$', 1);
    if (tag_end == std::string_view::npos) return 0;
    const std::string_view tag = text_.substr(0, tag_end + 1);
    const bool is_tag =
        tag.size() == 2 ||
        (is_word_start(tag[1]) && std::ranges::all_of(tag.substr(1, tag.size() - 2), is_word_part));
    if (!is_tag) return 0;
    const std::size_t end = text_.find(tag, tag.size());
    if (end != std::string_view::npos) return end + tag.size();
    open_ = '$';
    return text_.size();
}

SqlToken SqlLexer::take(SqlToken::Kind kind, std::size_t size) {
    const SqlToken token{.kind = kind, .text = text_.substr(0, size)};
    text_.remove_prefix(token.text.size());
    return token;
}

SqlToken SqlLexer::next() {
    using Kind = SqlToken::Kind;
    skip_whitespace();
    if (text_.empty()) return {.kind = Kind::kEnd, .text = text_};
    const char first = text_[0];
    if (const auto quote = opening_quote(text_))
        return take(text_[*quote] == '"' ? Kind::kName : Kind::kString,
                    quoted_size(text_[*quote], lower_ascii(first) == 'e'));
    const auto end_of = [this](auto is_part) {
        std::size_t end = 1;
        while (end < text_.size() && is_part(text_[end]) &&
               unicode_space_size(text_.substr(end)) == 0)
            ++end;
        return end;
    };
    if (first == '$') {
        const std::size_t digits = end_of(is_digit);
        if (digits > 1) return take(Kind::kParameter, digits);
        if (const std::size_t size = dollar_string_size(); size > 0) {
            return take(Kind::kString, size);
        }
    }
    if (is_word_start(first)) return take(Kind::kWord, end_of(is_word_part));
    if (is_digit(first)) {
        return take(Kind::kWord, end_of([](char c) { return is_word_part(c) || c == '.'; }));
    }
    return take(Kind::kSign, 1);
}

std::vector<std::string_view> split_statements(std::string_view text) {
    std::vector<std::string_view> statements;
    SqlLexer lexer(text);
    const char* start = nullptr;
    while (true) {
        const SqlToken token = lexer.next();
        const bool is_end = token.kind == SqlToken::Kind::kEnd;
        if (is_end || token.is_sign(';')) {
            if (start != nullptr) statements.emplace_back(start, token.text.data());
            start = nullptr;
        } else if (start == nullptr) {
            start = token.text.data();
        }
        if (is_end) return statements;
    }
}

}  // namespace dlog
