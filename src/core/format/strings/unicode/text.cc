#include "strings/unicode/text.h"

#include <unicase.h>
#include <unictype.h>

#include <cstdint>
#include <cstdlib>
#include <memory>

#include "base/assert.h"
#include "base/bytes.h"
#include "base/utf8.h"

namespace dlog::unicode {

namespace {

std::string map_text(std::string_view text, decltype(&u8_toupper) map) {
    if (text.empty()) return {};
    std::size_t size = 0;
    const std::unique_ptr<std::uint8_t, decltype(&std::free)> mapped(
        map(as_bytes(text).data(), text.size(), nullptr, nullptr, nullptr, &size), std::free);
    DLOG_ASSERT(mapped != nullptr, text.size());
    return std::string(as_text(ByteView(mapped.get(), size)));
}

template <class Map>
std::string map_characters(std::string_view text, Map map) {
    std::string mapped;
    mapped.reserve(text.size());
    while (!text.empty()) append_utf8(mapped, map(take_character(text).code));
    return mapped;
}

}  // namespace

std::string to_upper(std::string_view text) {
    return map_text(text, u8_toupper);
}

std::string to_lower(std::string_view text) {
    return map_text(text, u8_tolower);
}

std::string to_simple_upper(std::string_view text) {
    return map_characters(text, uc_toupper);
}

std::string to_simple_lower(std::string_view text) {
    return map_characters(text, uc_tolower);
}

std::string capitalize_words(std::string_view text) {
    return map_characters(text, [is_in_word = false](ucs4_t code) mutable {
        const ucs4_t mapped = is_in_word ? code : uc_totitle(code);
        // Apostrophes, periods and combining marks continue a word.
        const bool continues = is_in_word && uc_is_property_case_ignorable(code);
        is_in_word = uc_is_alnum(code) || code == '_' || continues;
        return mapped;
    });
}

std::string_view trim_left(std::string_view text) {
    std::string_view rest = text;
    while (!rest.empty() && uc_is_space(take_character(rest).code)) text = rest;
    return text;
}

std::string_view trim_right(std::string_view text) {
    std::size_t size = 0;
    for (std::string_view rest = text; !rest.empty();) {
        if (!uc_is_space(take_character(rest).code)) size = text.size() - rest.size();
    }
    return text.substr(0, size);
}

}  // namespace dlog::unicode
