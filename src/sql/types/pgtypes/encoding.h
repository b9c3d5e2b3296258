/// Client encodings. The engine itself uses only UTF-8.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "contract/error.h"

namespace dlog::pgtypes {

/// All of these are ASCII supersets: an ASCII byte is never part of another character.
enum class Encoding : std::uint8_t {
    kUtf8,
    kSqlAscii,  ///< Bytes pass through without conversion.
    kLatin1,
    kLatin9,
    kWin1252,
};

/// Accepts any of PostgreSQL's spellings: "utf-8", "Unicode", "ISO_8859_1".
[[nodiscard]] std::optional<Encoding> encoding_named(std::string_view name);
[[nodiscard]] std::string_view name_of(Encoding encoding);

[[nodiscard]] constexpr bool needs_conversion(Encoding encoding) {
    return encoding > Encoding::kSqlAscii;
}
/// Both conversions fail with 22P05 if a character has no equivalent in the target encoding.
[[nodiscard]] contract::Result<std::string> to_utf8(Encoding encoding, std::string_view text);
[[nodiscard]] contract::Result<std::string> from_utf8(Encoding encoding, std::string_view text);
/// Like `from_utf8`, but writes "?" for a character that the encoding lacks.
[[nodiscard]] std::string readable_in(Encoding encoding, std::string_view text);

}  // namespace dlog::pgtypes
