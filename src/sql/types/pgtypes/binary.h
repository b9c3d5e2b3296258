/// Converts values between PostgreSQL's text and binary formats (the `send` and `recv` functions of
/// its types).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "pgtypes/style.h"
#include "pgtypes/types.h"

namespace dlog::pgtypes {

/// Returns false if the text is invalid for the type, possibly after appending to `to`. `style`
/// resolves ambiguous input: the field order of a date, or a time without a zone.
[[nodiscard]] bool append_binary(std::string& to, const PgType& type, std::string_view text,
                                 const Style& style = {});
/// Returns the text in the default style, or `nullopt` if the bytes are invalid for the type.
[[nodiscard]] std::optional<std::string> text_of(const PgType& type, std::string_view bytes);

/// Like the two above, for an array of the type.
[[nodiscard]] bool append_binary_array(std::string& to, const PgType& type, std::string_view text);
[[nodiscard]] std::optional<std::string> text_of_array(const PgType& type, std::string_view bytes);

/// Returns the canonical text of a value, or `nullopt` if `text` is invalid for the type.
[[nodiscard]] std::optional<std::string> normal_text(const PgType& type, std::string_view text,
                                                     const Style& style = {});

/// Converts days and microseconds from the engine's 1970 epoch to the binary format's 2000 epoch.
[[nodiscard]] std::int32_t binary_date(std::int32_t days);
[[nodiscard]] std::int64_t binary_timestamp(std::int64_t us);

/// Parses `bytea` in hex format (`\x4142`) or in the older octal escape format.
[[nodiscard]] std::optional<std::string> parse_bytes(std::string_view text);
[[nodiscard]] std::string bytes_text(std::string_view bytes, const Style& style = {});

/// Accepts any unambiguous prefix of true, yes, on, 1 and their opposites.
[[nodiscard]] std::optional<bool> parse_boolean(std::string_view text);
/// Braces are optional, and so is a hyphen after each group of four digits.
[[nodiscard]] std::optional<std::array<std::uint8_t, 16>> parse_uuid(std::string_view text);

}  // namespace dlog::pgtypes
