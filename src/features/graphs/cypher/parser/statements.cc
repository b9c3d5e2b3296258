#include "graphs/cypher/parser/statements.h"

#include <algorithm>
#include <cstddef>

namespace dlog::cypher {

namespace {

/// Returns the end of the string, quoted name, comment or single character at `at`. An unterminated
/// one extends to the end of the text, and the parser reports the error later.
std::size_t end_of(std::string_view text, std::size_t at) {
    const std::string_view rest = text.substr(at);
    if (rest.starts_with("//")) return std::min(text.find('\n', at), text.size());
    if (rest.starts_with("/*")) {
        const std::size_t end = text.find("*/", at + 2);
        return end == text.npos ? text.size() : end + 2;
    }
    const char quote = rest.front();
    if (quote != '\'' && quote != '"' && quote != '`') return at + 1;
    for (std::size_t i = at + 1; i < text.size(); ++i) {
        if (text[i] == quote) return i + 1;
        if (text[i] == '\\' && quote != '`') ++i;
    }
    return text.size();
}

}  // namespace

std::vector<std::string> split_statements(std::string_view text) {
    std::vector<std::string> all;
    std::size_t begin = 0;
    bool has_words = false;
    const auto finish = [&](std::size_t end) {
        if (has_words) all.emplace_back(text.substr(begin, end - begin));
        begin = end + 1;
        has_words = false;
    };
    for (std::size_t at = 0; at < text.size();) {
        const std::size_t end = end_of(text, at);
        const bool is_comment = text[at] == '/' && end > at + 1;
        if (text[at] == ';')
            finish(at);
        else if (!is_comment && !std::string_view(" \t\r\n").contains(text[at]))
            has_words = true;
        at = end;
    }
    finish(text.size());
    return all;
}

}  // namespace dlog::cypher
