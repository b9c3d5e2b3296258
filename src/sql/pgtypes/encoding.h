/// The encodings in which clients may send and get texts. The engine has only UTF-8.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::pgtypes {

/// In all of them, the bytes of ASCII are its characters and part of no other.
enum class Encoding : std::uint8_t {
    kUtf8,
    kSqlAscii,  ///< The client takes the bytes as they are.
    kLatin1,
    kLatin9,
    kWin1252,
};

/// Takes any of PostgreSQL's spellings: "utf-8", "Unicode", "ISO_8859_1".
[[nodiscard]] std::optional<Encoding> encoding_named(std::string_view name);
[[nodiscard]] std::string_view name_of(Encoding encoding);

[[nodiscard]] constexpr bool needs_conversion(Encoding encoding) {
    return encoding > Encoding::kSqlAscii;
}
/// These two fail with 22P05 if the other encoding lacks a character.
[[nodiscard]] contract::Result<std::string> to_utf8(Encoding encoding, std::string_view text);
[[nodiscard]] contract::Result<std::string> from_utf8(Encoding encoding, std::string_view text);
/// Like `from_utf8`, but writes "?" for a character that the encoding lacks.
[[nodiscard]] std::string readable_in(Encoding encoding, std::string_view text);

}  // namespace dlog::pgtypes
