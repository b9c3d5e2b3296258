#include "graphs/cypher/text_functions.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/utf8.h"
#include "graphs/cypher/operators.h"
#include "strings/unicode/text.h"

namespace dlog::cypher {

namespace {

/// Converts a character index to a byte offset.
std::size_t byte_offset_of(std::string_view text, const Value& number) {
    return character_position(text, static_cast<std::size_t>(number.integer()));
}

/// Checks that the first `texts` arguments are strings and the rest are non-negative integers.
Result<void> check(Arguments all, std::size_t texts) {
    for (std::size_t i = 0; i < all.size(); ++i) {
        if (all[i].kind() != (i < texts ? Kind::kString : Kind::kInteger))
            return fail(Reason::kInvalidArgumentType, 0,
                        std::string(i < texts ? "a string" : "an integer") + " is expected, not " +
                            std::string(describe(all[i].kind())));
        if (i >= texts && all[i].integer() < 0)
            return fail(Reason::kNegativeIntegerArgument, 0,
                        "a length or position must not be negative");
    }
    return {};
}

}  // namespace

std::string reverse_characters(std::string_view text) {
    std::string reversed;
    reversed.reserve(text.size());
    std::size_t end = text.size();
    for (std::size_t at = text.size(); at-- > 0;) {
        if (!begins_character(text[at]) && at > 0) continue;
        reversed += text.substr(at, end - at);
        end = at;
    }
    return reversed;
}

Result<Value> left(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    const std::string_view text = all[0].text();
    return Value(text.substr(0, byte_offset_of(text, all[1])));
}

Result<Value> right(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    const std::string_view text = all[0].text();
    const std::size_t size = count_characters(text);
    const auto kept = std::min(size, static_cast<std::size_t>(all[1].integer()));
    return Value(text.substr(character_position(text, size - kept)));
}

Result<Value> substring(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    const std::string_view text = all[0].text();
    const std::string_view rest = text.substr(byte_offset_of(text, all[1]));
    return Value(all.size() > 2 ? rest.substr(0, byte_offset_of(rest, all[2])) : rest);
}

Result<Value> replace(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 3));
    const std::string& text = all[0].text();
    const std::string& old = all[1].text();
    if (old.empty()) return all[0];
    std::string replaced;
    std::size_t at = 0;
    for (std::size_t found = text.find(old); found != text.npos; found = text.find(old, at)) {
        (replaced += text.substr(at, found - at)) += all[2].text();
        at = found + old.size();
        if (replaced.size() > kTextBytesMax)
            return fail(Reason::kLimitExceeded, 0, "the string is too long");
    }
    return Value(replaced + text.substr(at));
}

Result<Value> split(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 2));
    const std::string_view text = all[0].text();
    const std::string_view by = all[1].text();
    List parts;
    std::size_t at = 0;
    // An empty separator splits the string into single characters.
    const auto next = [&] {
        return by.empty() ? at + character_position(text.substr(at), 1) : text.find(by, at);
    };
    for (std::size_t end = next(); end < text.size(); end = next()) {
        if (parts.size() == kListMax) return list_too_long();
        parts.emplace_back(text.substr(at, end - at));
        at = end + by.size();
    }
    parts.emplace_back(text.substr(at));
    return Value(std::move(parts));
}

Result<Value> to_lower(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    return Value(unicode::to_lower(all[0].text()));
}

Result<Value> to_upper(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    return Value(unicode::to_upper(all[0].text()));
}

Result<Value> trim(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    return Value(unicode::trim_left(unicode::trim_right(all[0].text())));
}

Result<Value> trim_left(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    return Value(unicode::trim_left(all[0].text()));
}

Result<Value> trim_right(Arguments all, const Environment& /*environment*/) {
    DLOG_TRY(check(all, 1));
    return Value(unicode::trim_right(all[0].text()));
}

}  // namespace dlog::cypher
