#include "pgtypes/encoding.h"

#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/utf8.h"

namespace dlog::pgtypes {

namespace {

/// In the order of `Encoding`.
constexpr std::array<std::string_view, 5> kNames = {"UTF8", "SQL_ASCII", "LATIN1", "LATIN9",
                                                    "WIN1252"};
constexpr std::array<std::pair<std::string_view, Encoding>, 9> kSpellings = {{
    {"utf8", Encoding::kUtf8},
    {"unicode", Encoding::kUtf8},
    {"sqlascii", Encoding::kSqlAscii},
    {"latin1", Encoding::kLatin1},
    {"iso88591", Encoding::kLatin1},
    {"latin9", Encoding::kLatin9},
    {"iso885915", Encoding::kLatin9},
    {"win1252", Encoding::kWin1252},
    {"windows1252", Encoding::kWin1252},
}};

/// The bytes of ISO 8859-15 that differ from ISO 8859-1, where each byte equals its code point.
constexpr std::array<std::pair<std::uint8_t, char32_t>, 8> kLatin9 = {{{0xa4, U'€'},
                                                                       {0xa6, U'Š'},
                                                                       {0xa8, U'š'},
                                                                       {0xb4, U'Ž'},
                                                                       {0xb8, U'ž'},
                                                                       {0xbc, U'Œ'},
                                                                       {0xbd, U'œ'},
                                                                       {0xbe, U'Ÿ'}}};
/// The bytes 0x80 to 0x9f of Windows-1252. A space marks an unassigned byte.
constexpr std::u32string_view kWin1252 = U"€ ‚ƒ„…†‡ˆ‰Š‹Œ Ž  ‘’“”•–—˜™š›œ žŸ";
static_assert(kWin1252.size() == 0x20);

char32_t character_of(Encoding encoding, std::uint8_t byte) {
    if (encoding == Encoding::kWin1252 && byte >= 0x80 && byte < 0xa0) {
        return kWin1252[byte - 0x80] == U' ' ? kNoCharacter : kWin1252[byte - 0x80];
    }
    if (encoding != Encoding::kLatin9) return byte;
    for (const auto& [special, code] : kLatin9) {
        if (special == byte) return code;
    }
    return byte;
}

std::optional<char> byte_of(Encoding encoding, char32_t code) {
    if (code == kNoCharacter) return std::nullopt;
    if (code <= 0xff && character_of(encoding, static_cast<std::uint8_t>(code)) == code) {
        return static_cast<char>(code);
    }
    for (std::uint8_t byte = 0x80; byte < 0xc0; ++byte) {
        if (character_of(encoding, byte) == code) return static_cast<char>(byte);
    }
    return std::nullopt;
}

contract::Error untranslatable(std::string_view bytes, Encoding from, Encoding to) {
    std::string message = "character with byte sequence";
    for (const char byte : bytes) message += " 0x" + hex(static_cast<std::uint8_t>(byte), 2);
    message.append(" in encoding \"").append(name_of(from));
    message.append("\" has no equivalent in encoding \"").append(name_of(to)) += '"';
    return {.sqlstate = sqlstate::kUntranslatableCharacter, .message = std::move(message)};
}

}  // namespace

std::optional<Encoding> encoding_named(std::string_view name) {
    std::string plain = lower_ascii(name);
    std::erase_if(plain, [](char c) { return !is_alphanumeric(c); });
    for (const auto& [spelling, encoding] : kSpellings) {
        if (spelling == plain) return encoding;
    }
    return std::nullopt;
}

std::string_view name_of(Encoding encoding) {
    return kNames[static_cast<std::size_t>(encoding)];
}

contract::Result<std::string> to_utf8(Encoding encoding, std::string_view text) {
    if (!needs_conversion(encoding)) return std::string(text);
    std::string converted;
    for (const char& byte : text) {
        const char32_t code = character_of(encoding, static_cast<std::uint8_t>(byte));
        if (code == kNoCharacter) {
            return unexpected(untranslatable({&byte, 1}, encoding, Encoding::kUtf8));
        }
        append_utf8(converted, code);
    }
    return converted;
}

contract::Result<std::string> from_utf8(Encoding encoding, std::string_view text) {
    if (!needs_conversion(encoding)) return std::string(text);
    std::string converted;
    while (!text.empty()) {
        const Character character = take_character(text);
        const auto byte = byte_of(encoding, character.code);
        if (!byte) return unexpected(untranslatable(character.bytes, Encoding::kUtf8, encoding));
        converted += *byte;
    }
    return converted;
}

std::string readable_in(Encoding encoding, std::string_view text) {
    if (!needs_conversion(encoding)) return std::string(text);
    std::string converted;
    while (!text.empty()) converted += byte_of(encoding, take_character(text).code).value_or('?');
    return converted;
}

}  // namespace dlog::pgtypes
