/// Values of type `jsonb` (PostgreSQL 15 §8.14, §9.16.1), stored as PostgreSQL's output text:
/// members sorted by key length and then key bytes, no duplicate keys, one space after commas and
/// colons, and no exponents. Only `to_jsonb` creates such values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "builtins/json_parts.h"
#include "builtins/result.h"

namespace dlog::builtins {

/// These functions are recursive, so nesting depth is limited.
inline constexpr std::size_t kJsonbLevelsMax = 1000;

/// Normalizes UTF-8 JSON. Fails with 22P02 if it is invalid (RFC 8259), 54001 if it is nested too
/// deeply, and 22003 if its numbers have too many digits.
[[nodiscard]] Result<std::string> to_jsonb(std::string_view json);

/// Returns a key whose byte order is the `jsonb` order. 1.0 and 1 have the same key.
[[nodiscard]] std::string sort_key(std::string_view jsonb);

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

[[nodiscard]] Result<std::string> pretty(std::string_view jsonb, FitsMemory has_room);

}  // namespace dlog::builtins
