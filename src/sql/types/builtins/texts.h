/// String and binary string functions (PostgreSQL 15 §9.4, §9.5).
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "builtins/result.h"

namespace dlog::builtins {

/// `nullopt` means NULL.
using OptionalText = std::optional<std::string>;

[[nodiscard]] std::string quote_ident(std::string_view name);
[[nodiscard]] std::string quote_literal(std::string_view text);
[[nodiscard]] Result<std::vector<std::string>> parse_ident(std::string_view text, bool is_strict);
[[nodiscard]] Result<std::string> format(std::string_view pattern,
                                         std::span<const OptionalText> values, FitsMemory has_room);

/// Takes the uppercase and lowercase forms of one string, which must align by character.
[[nodiscard]] std::string initcap(std::string_view upper, std::string_view lower);

enum class Unit : std::uint8_t { kCharacter, kByte };

/// `start` is a 1-based character or byte position, and may be less than 1.
[[nodiscard]] Result<std::string_view> substring(std::string_view text, Unit unit,
                                                 std::int64_t start,
                                                 std::optional<std::int64_t> count);
[[nodiscard]] Result<std::string> overlay(std::string_view text, Unit unit, std::string_view placed,
                                          std::int64_t start, std::optional<std::int64_t> count);

/// `string_to_array`. Without a delimiter each character is a part.
[[nodiscard]] Result<std::vector<std::string_view>> split(std::string_view text,
                                                          std::optional<std::string_view> delimiter,
                                                          FitsMemory has_room);
/// The overhead of each element of a list, in bytes.
inline constexpr std::size_t kElementBytes = 64;

/// `form` is "hex", "base64" or "escape".
[[nodiscard]] Result<std::string> encode(std::string_view bytes, std::string_view form);
[[nodiscard]] Result<std::string> decode(std::string_view text, std::string_view form);
/// The encodings are UTF8, SQL_ASCII and LATIN1.
[[nodiscard]] Result<std::string> convert_from(std::string_view bytes, std::string_view encoding);
[[nodiscard]] Result<std::string> convert_to(std::string_view text, std::string_view encoding);

/// `pg_size_pretty`
[[nodiscard]] std::string size_text(std::int64_t bytes);
/// `pg_size_bytes`
[[nodiscard]] Result<std::int64_t> parse_size(std::string_view text);

/// Returns the field with this 1-based number. A negative number counts from the end.
[[nodiscard]] Result<std::string_view> split_part(std::string_view text, std::string_view delimiter,
                                                  std::int64_t number);
/// Reverses code points, not graphemes.
[[nodiscard]] std::string reverse(std::string_view text);

}  // namespace dlog::builtins
