#include "base/text.h"

#include <cstdint>

#include "base/hex.h"
#include "base/json_text.h"
#include "base/utf8.h"

namespace dlog {

namespace {

/// Matches control characters (some terminals also interpret U+0080 to U+009F), line and paragraph
/// separators, and direction overrides (Unicode Bidirectional Algorithm §2).
bool is_terminal_control(char32_t code) {
    return code < 0x20 || (code >= 0x7f && code < 0xa0) || (code >= 0x2028 && code <= 0x202e) ||
           (code >= 0x2066 && code <= 0x2069);
}

}  // namespace

bool is_utf8(std::string_view text) {
    while (!text.empty()) {
        if (take_character(text).code == kNoCharacter) return false;
    }
    return true;
}

std::string printable(std::string_view text) {
    std::string out;
    while (!text.empty()) {
        const Character character = take_character(text);
        if (character.code != kNoCharacter && !is_terminal_control(character.code)) {
            out += character.bytes;
            continue;
        }
        for (const std::uint8_t byte : as_bytes(character.bytes)) out += "\\x" + hex(byte, 2);
    }
    return out;
}

void append_json_text(std::string& out, std::string_view text) {
    while (!text.empty()) {
        const auto [bytes, code] = take_character(text);
        if (code == kNoCharacter)
            append_utf8(out, kReplacement);
        else if (code == '"' || code == '\\' || is_terminal_control(code))
            append_json_escape(out, code);
        else
            out += bytes;
    }
}

}  // namespace dlog
