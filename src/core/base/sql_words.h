/// Tests for words in SQL text. They can rule out a clause or a dependency before a parser runs,
/// but only a parse tree establishes one.
#pragma once

#include <initializer_list>
#include <set>
#include <string>
#include <string_view>

namespace dlog {

/// Whether one of the names occurs as a word or a quoted name, in any role and any case.
[[nodiscard]] bool mentions_any(std::string_view sql,
                                std::initializer_list<std::string_view> names);
[[nodiscard]] inline bool mentions(std::string_view sql, std::string_view name) {
    return mentions_any(sql, {name});
}

/// Returns the words and quoted names in lowercase. With `has_strings`, also the values of strings,
/// which name objects in calls such as `nextval`.
[[nodiscard]] std::set<std::string> identifiers_in(std::string_view sql, bool has_strings = false);

// The keywords of these two are consecutive, and given in lowercase.
[[nodiscard]] bool has_keywords(std::string_view sql,
                                std::initializer_list<std::string_view> words);
[[nodiscard]] bool starts_with_keywords(std::string_view sql,
                                        std::initializer_list<std::string_view> words);

/// Returns the tokens with one space after each, so that whitespace and comments make no
/// difference.
[[nodiscard]] std::string evenly_spaced(std::string_view sql);

}  // namespace dlog
