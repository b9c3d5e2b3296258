#include "cypher/text_functions.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "base/utf8.h"
#include "cypher/operators.h"
#include "unicode/text.h"

namespace dlog::cypher {

namespace {

/// Where the character begins whose number the argument gives.
std::size_t byte_offset_of(std::string_view text, const Value& number) {
    return place_of_character(text, static_cast<std::size_t>(number.integer()));
}

/// The first `texts` arguments are strings, and the others numbers of characters.
Result<void> check(Arguments all, std::size_t texts) {
    for (std::size_t i = 0; i < all.size(); ++i) {
        if (all[i].kind() != (i < texts ? Kind::kString : Kind::kInteger))
            return fail(Reason::kInvalidArgumentType, 0,
                        std::string(i < texts ? "a string" : "an integer") + " is needed, not " +
                            std::string(describe(all[i].kind())));
        if (i >= texts && all[i].integer() < 0)
            return fail(Reason::kNegativeIntegerArgument, 0,
                        "a number of characters is not negative");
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
    return Value(text.substr(place_of_character(text, size - kept)));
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
        if (replaced.size() > kTextBytesMost)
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
    // Without a separator, each character is a part.
    const auto next = [&] {
        return by.empty() ? at + place_of_character(text.substr(at), 1) : text.find(by, at);
    };
    for (std::size_t end = next(); end < text.size(); end = next()) {
        if (parts.size() == kListMost) return list_too_long();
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
