#include "statements/parser/error_positions.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "base/sql_lexer.h"
#include "base/utf8.h"

namespace dlog::parser {
namespace {

std::vector<std::size_t> offsets_of(std::string_view wanted, std::string_view text) {
    std::vector<std::size_t> offsets;
    SqlLexer lexer(text);
    for (SqlToken token = lexer.next(); token.kind != SqlToken::Kind::kEnd; token = lexer.next())
        if (token.text == wanted)
            offsets.push_back(static_cast<std::size_t>(token.text.data() - text.data()));
    return offsets;
}

}  // namespace

std::uint32_t original_position(std::string_view original, std::string_view rewritten,
                                std::uint32_t position) {
    if (position == 0 || original == rewritten) return position;
    const std::size_t at = character_position(rewritten, position - 1);
    const auto position_at = [&](std::size_t offset) {
        return static_cast<std::uint32_t>(1 + count_characters(original.substr(0, offset)));
    };
    const std::string_view rest = rewritten.substr(at);
    if (original.ends_with(rest)) return position_at(original.size() - rest.size());
    if (original.starts_with(rewritten.substr(0, at))) return position;
    const std::string_view token = SqlLexer(rest).next().text;
    const std::vector<std::size_t> before = offsets_of(token, original);
    const std::vector<std::size_t> after = offsets_of(token, rewritten);
    const auto found = std::ranges::find(after, at);
    if (before.size() != after.size() || found == after.end()) return 0;
    return position_at(before[static_cast<std::size_t>(found - after.begin())]);
}

}  // namespace dlog::parser
