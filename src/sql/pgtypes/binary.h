/// From the text of a value to its binary form, and back (the functions `send` and `recv` of
/// PostgreSQL's types).
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "pgtypes/style.h"
#include "pgtypes/types.h"

namespace dlog::pgtypes {

/// Returns false if the text is no value of the type; `to` may have grown then. The style says
/// how to read what is ambiguous: the order in a date, a time without a zone.
[[nodiscard]] bool append_binary(std::string& to, const PgType& type, std::string_view text,
                                 const Style& style = {});
/// The text is in the default style. Returns nothing if the bytes are no value of the type.
[[nodiscard]] std::optional<std::string> text_of(const PgType& type, std::string_view bytes);

/// Like the two above, for an array of the type.
[[nodiscard]] bool append_binary_array(std::string& to, const PgType& type, std::string_view text);
[[nodiscard]] std::optional<std::string> text_of_array(const PgType& type, std::string_view bytes);

/// The text that all equal values of the type have. Returns nothing if `text` is no such value.
[[nodiscard]] std::optional<std::string> normal_text(const PgType& type, std::string_view text,
                                                     const Style& style = {});

/// From the engine's days and microseconds, which count from 1970, to those of the binary forms.
[[nodiscard]] std::int32_t binary_date(std::int32_t days);
[[nodiscard]] std::int64_t binary_timestamp(std::int64_t us);

/// Reads `\x4142`, or the older form in which a backslash stands before three octal digits.
[[nodiscard]] std::optional<std::string> parse_bytes(std::string_view text);
[[nodiscard]] std::string bytes_text(std::string_view bytes, const Style& style = {});

/// Takes any unambiguous start of true, yes, on, 1 and their opposites.
[[nodiscard]] std::optional<bool> parse_boolean(std::string_view text);
/// Braces are optional, and so is a hyphen after each group of four digits.
[[nodiscard]] std::optional<std::array<std::uint8_t, 16>> parse_uuid(std::string_view text);

}  // namespace dlog::pgtypes
