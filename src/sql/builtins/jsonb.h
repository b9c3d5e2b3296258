/// Values of the type `jsonb` (PostgreSQL 15 §8.14, §9.16.1). A value is the text that PostgreSQL
/// prints for it: members sorted by the length and then the bytes of their keys, no key twice, one
/// blank behind commas and colons, and numbers without exponents. Only `to_jsonb` makes one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "builtins/json_parts.h"
#include "builtins/result.h"

namespace dlog::builtins {

/// The functions here call themselves for each level.
inline constexpr std::size_t kJsonbLevelsMost = 1000;

/// Fails with 22P02 if the text is no JSON (RFC 8259), 54001 if it has too many levels, and 22003
/// if its numbers have too many digits. The text is UTF-8.
[[nodiscard]] Result<std::string> to_jsonb(std::string_view json);

/// Bytes that compare as the values do: 1.0 and 1 have the same ones.
[[nodiscard]] std::string sort_key(std::string_view jsonb);

/// `whole @> part`
[[nodiscard]] bool contains(std::string_view whole, std::string_view part);
/// `jsonb ? key`
[[nodiscard]] bool has_key(std::string_view jsonb, std::string_view key);
/// `first || second`
[[nodiscard]] Result<std::string> concatenated(std::string_view first, std::string_view second);
/// `jsonb - keys`
[[nodiscard]] Result<std::string> without_keys(std::string_view jsonb, std::span<const Step> keys);
/// `jsonb - index`
[[nodiscard]] Result<std::string> without_element(std::string_view jsonb, std::int64_t index);

enum class Edit : std::uint8_t { kDelete, kReplace, kReplaceOrAdd, kInsertBefore, kInsertAfter };

/// `#-`, `jsonb_set` and `jsonb_insert`.
[[nodiscard]] Result<std::string> edited(std::string_view jsonb, std::span<const Step> path,
                                         Edit edit, std::string_view value = {});

[[nodiscard]] Result<std::string> pretty(std::string_view jsonb, HasRoom has_room);

}  // namespace dlog::builtins
