#include "base/sql_normal_form.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/quotes.h"
#include "base/sql_lexer.h"
#include "base/sql_literal.h"

namespace dlog {
namespace {

bool is_ascii_byte(char byte) {
    return static_cast<unsigned char>(byte) < 0x80;
}

bool has_unicode_space(std::string_view text) {
    for (std::size_t at = 0; at < text.size(); ++at)
        if (unicode_space_size(text.substr(at)) > 0) return true;
    return false;
}

/// In `1e'a'`, `1$$a$$` and `$1_0$$a$$` lexers disagree about where a string starts. PostgreSQL 15
/// rejects trailing junk too.
bool has_trailing_junk(const SqlToken& token, std::string_view rest) {
    if (token.kind == SqlToken::Kind::kParameter) return rest.starts_with('_');
    if (token.text[0] < '0' || token.text[0] > '9') return false;
    const char last = lower_ascii(token.text.back());
    return token.text.contains('$') || !is_ascii_byte(last) ||
           (last == 'e' && rest.starts_with('\'')) || (last == 'u' && rest.starts_with('&'));
}

/// After a syntax error DuckDB trims non-ASCII bytes from the end of each statement and parses it
/// again, so it would read `DESCé` as DESC.
bool is_trimmed_word(const SqlToken& token, SqlLexer rest) {
    if (token.kind != SqlToken::Kind::kWord || is_ascii_byte(token.text.back())) return false;
    const SqlToken next = rest.next();
    return next.kind == SqlToken::Kind::kEnd || next.is_sign(';');
}

}  // namespace

std::expected<std::string, std::string> normalize_sql(std::string_view text) {
    using Kind = SqlToken::Kind;
    if (text.contains('\0')) return std::unexpected("the statement contains a zero byte");
    const bool has_spaces = has_unicode_space(text);
    std::string normal;
    normal.reserve(text.size());
    SqlLexer lexer(text);
    for (Kind previous = Kind::kEnd;;) {
        const SqlToken token = lexer.next();
        if (lexer.open() != 0)
            return std::unexpected(lexer.open() == '*'   ? "unterminated /* comment"
                                   : lexer.open() == '"' ? "unterminated quoted identifier"
                                                         : "unterminated quoted string");
        const std::string_view gap(text.data(), token.text.data());
        text.remove_prefix(gap.size() + token.text.size());
        // SQL concatenates two plain string literals that a line break separates, so avoid that
        // here.
        if (has_spaces || (previous == Kind::kString && token.kind == Kind::kString))
            normal.append(gap.size(), ' ');
        else
            normal += gap;
        previous = token.kind;
        if (token.kind == Kind::kEnd) return normal;
        if (has_trailing_junk(token, text))
            return std::unexpected("trailing junk after numeric literal or parameter");
        if (is_trimmed_word(token, lexer)) {
            normal += ' ' + in_quotes(token.value(), '"');
            continue;
        }
        const char first = lower_ascii(token.text[0]);
        const bool is_quoted = token.kind == Kind::kString || token.kind == Kind::kName;
        if (!is_quoted || (!has_spaces && first != 'e' && first != 'u')) {
            normal += token.text;
            continue;
        }
        const auto value = decode_literal(token.text);
        if (!value)
            return std::unexpected(
                "invalid escape sequence in a literal: it must be complete, and yield UTF-8 "
                "without zero bytes");
        const char quote = token.kind == Kind::kName ? '"' : '\'';
        const std::size_t end = normal.size() + token.text.size();
        // The spaces keep the quotes apart from neighbouring tokens.
        if (first != quote) normal += ' ';
        normal += in_quotes(*value, quote);
        if (first == '$') normal += ' ';
        normal.resize(std::max(normal.size(), end), ' ');
    }
}

}  // namespace dlog
