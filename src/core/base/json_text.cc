#include "base/json_text.h"

#include <algorithm>
#include <cstddef>

#include "base/assert.h"

namespace dlog {

void append_json_escape(std::string& to, char32_t code, std::string_view hex_digits) {
    constexpr std::string_view kShort = "\"\\\b\f\n\r\t";
    constexpr std::string_view kLetters = "\"\\bfnrt";
    static_assert(kShort.size() == kLetters.size());
    DLOG_ASSERT(code < 0x10000, code);
    to += '\\';
    const std::size_t known = code < 0x80 ? kShort.find(static_cast<char>(code)) : kShort.npos;
    if (known != kShort.npos) {
        to += kLetters[known];
        return;
    }
    to += 'u';
    for (int shift = 12; shift >= 0; shift -= 4) to += hex_digits[code >> shift & 15];
}

void append_json_string(std::string& to, std::string_view text, std::string_view hex_digits) {
    const auto is_escaped = [](char c) {
        return static_cast<unsigned char>(c) < 0x20 || c == '"' || c == '\\';
    };
    to += '"';
    while (true) {
        const auto plain =
            static_cast<std::size_t>(std::ranges::find_if(text, is_escaped) - text.begin());
        to += text.substr(0, plain);
        if (plain == text.size()) break;
        append_json_escape(to, static_cast<unsigned char>(text[plain]), hex_digits);
        text.remove_prefix(plain + 1);
    }
    to += '"';
}

}  // namespace dlog
