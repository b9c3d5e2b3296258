#include "base/sql_words.h"

#include <algorithm>

#include "base/ascii.h"
#include "base/sql_reader.h"

namespace dlog {

bool mentions_any(std::string_view sql, std::initializer_list<std::string_view> names) {
    const auto is_listed = [&](std::string_view word) {
        return std::ranges::any_of(names,
                                   [&](auto name) { return equal_ignoring_case(word, name); });
    };
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip()) {
        const SqlToken& token = reader.peek();
        if (token.kind == SqlToken::Kind::kWord && is_listed(token.text)) return true;
        if (token.kind == SqlToken::Kind::kName && is_listed(token.value())) return true;
    }
    return false;
}

std::set<std::string> identifiers_in(std::string_view sql, bool has_strings) {
    using enum SqlToken::Kind;
    std::set<std::string> names;
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip())
        if (const SqlToken& token = reader.peek();
            token.kind == kWord || token.kind == kName || (has_strings && token.kind == kString))
            names.insert(lower_ascii(token.value()));
    return names;
}

bool has_keywords(std::string_view sql, std::initializer_list<std::string_view> words) {
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip())
        if (reader.take(words)) return true;
    return false;
}

bool starts_with_keywords(std::string_view sql, std::initializer_list<std::string_view> words) {
    return SqlReader(sql).take(words);
}

std::string evenly_spaced(std::string_view sql) {
    std::string text;
    for (SqlReader reader(sql); !reader.is_at_end(); reader.skip())
        text.append(reader.peek().text).append(" ");
    return text;
}

}  // namespace dlog
