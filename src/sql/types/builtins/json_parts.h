/// Accesses parts of a JSON document without building a tree. Results are views into the input. For
/// invalid JSON they are meaningless, but still in bounds.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/json_cursor.h"

namespace dlog::builtins {

using dlog::JsonChild;
using dlog::JsonChildren;
using dlog::string_in;

/// Declared in `jsonb` sort order.
enum class JsonKind : std::uint8_t { kNull, kString, kNumber, kBoolean, kArray, kObject };

[[nodiscard]] JsonKind kind_of(std::string_view json);
[[nodiscard]] std::string_view name_of(JsonKind kind);
[[nodiscard]] constexpr bool is_scalar(JsonKind kind) {
    return kind < JsonKind::kArray;
}

[[nodiscard]] std::vector<JsonChild> children_of(std::string_view json);
[[nodiscard]] std::size_t count_children(std::string_view json);

/// Appends `text` as a JSON string, escaped as PostgreSQL does.
void append_string(std::string& to, std::string_view text);
/// Converts a value as `->>` does: a string loses its quotes, and null gives `nullopt`.
[[nodiscard]] std::optional<std::string> as_text(std::string_view json);

/// A step of a path: a key, or an index as text. `nullopt` means NULL.
using Step = std::optional<std::string>;

/// Returns `nullopt` if the path step is not an integer.
[[nodiscard]] std::optional<std::int32_t> index_in(std::string_view step);
/// The last member with this key.
[[nodiscard]] std::optional<std::string_view> member_of(std::string_view json,
                                                        std::string_view key);
/// A negative index counts from the end.
[[nodiscard]] std::optional<std::string_view> element_of(std::string_view json, std::int64_t index);
[[nodiscard]] std::optional<std::string_view> value_at(std::string_view json,
                                                       std::span<const Step> path);

/// Returns the value without whitespace and without null object members.
[[nodiscard]] std::string without_nulls(std::string_view json);

}  // namespace dlog::builtins
