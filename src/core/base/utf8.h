/// UTF-8 encoding and decoding (RFC 3629).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/assert.h"

namespace dlog {

inline constexpr char32_t kNoCharacter = UINT32_MAX;
/// The replacement character, which substitutes for invalid input.
inline constexpr char32_t kReplacement = 0xfffd;

/// Returns true for a Unicode scalar value, which excludes UTF-16 surrogates.
[[nodiscard]] constexpr bool is_character(char32_t code) {
    return code < 0xd800 || (code >= 0xe000 && code <= 0x10ffff);
}

/// Combines a UTF-16 surrogate pair. Returns kNoCharacter if the two units are not a valid pair.
[[nodiscard]] constexpr char32_t join_surrogates(char32_t high, char32_t low) {
    const bool is_pair = high >= 0xd800 && high < 0xdc00 && low >= 0xdc00 && low < 0xe000;
    return is_pair ? 0x10000 + ((high - 0xd800) << 10) + (low - 0xdc00) : kNoCharacter;
}

struct Character {
    std::string_view bytes;
    char32_t code = kNoCharacter;  ///< kNoCharacter if the bytes are not UTF-8
};

/// Consumes the first character of `text`, which must not be empty. A truncated sequence counts as
/// one invalid character (Unicode §3.9, U+FFFD Substitution of Maximal Subparts), and so does any
/// other single invalid byte.
[[nodiscard]] inline Character take_character(std::string_view& text) {
    DLOG_ASSERT(!text.empty());
    const auto lead = static_cast<std::uint8_t>(text[0]);
    const bool is_lead = lead < 0x80 || (lead >= 0xc2 && lead < 0xf5);
    const std::size_t length = lead < 0x80 || !is_lead ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    // Some lead bytes restrict the range of the second byte, to exclude overlong encodings,
    // surrogates and values above U+10FFFF (RFC 3629 §4).
    const std::uint8_t least = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
    const std::uint8_t most = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
    char32_t code = length == 1 ? lead : lead & (0x7fU >> length);
    std::size_t size = 1;
    for (; size < length && size < text.size(); ++size) {
        const auto byte = static_cast<std::uint8_t>(text[size]);
        const bool fits = size == 1 ? byte >= least && byte <= most : (byte & 0xc0) == 0x80;
        if (!fits) break;
        code = code << 6 | (byte & 0x3f);
    }
    const std::string_view bytes = text.substr(0, size);
    text.remove_prefix(size);
    return {.bytes = bytes, .code = is_lead && size == length ? code : kNoCharacter};
}

/// Appends the code point in UTF-8, or U+FFFD if it is invalid.
inline void append_utf8(std::string& to, char32_t code) {
    constexpr std::uint8_t kLeads[] = {0, 0xc0, 0xe0, 0xf0};  // by continuation byte count
    if (!is_character(code)) code = kReplacement;
    const int more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    to += static_cast<char>(kLeads[more] | code >> (6 * more));
    for (int shift = 6 * (more - 1); shift >= 0; shift -= 6) {
        to += static_cast<char>(0x80 | (code >> shift & 0x3f));
    }
}

// The fast functions below assume valid UTF-8, in which continuation bytes start with bits 10.

[[nodiscard]] constexpr bool begins_character(char c) {
    return (static_cast<std::uint8_t>(c) & 0xc0) != 0x80;
}

[[nodiscard]] constexpr std::size_t count_characters(std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count_if(text, begins_character));
}

/// Returns the byte position of the character at a 0-based index, or the size if out of range.
[[nodiscard]] constexpr std::size_t character_position(std::string_view text, std::size_t number) {
    std::size_t at = 0;
    for (; at < text.size(); ++at) {
        if (begins_character(text[at]) && number-- == 0) break;
    }
    return at;
}

}  // namespace dlog
