/// The key encoder: turns any spelling of a primary key into its *canonical key*, which is the
/// record key that SQL writes. That is DuckDB 1.5's text of the value, or for several columns a
/// JSON array of those (base/row_key.h). Error messages have no final period.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "schema/columns.h"

namespace dlog::schema {

enum class KeyKind : std::uint8_t {
    kText,
    kChar,  ///< Trailing spaces are insignificant.
    kBoolean,
    kInteger,
    kDecimal,
    kReal,
    kDouble,
    kDate,
    kTime,
    kTimeTz,
    kTimestamp,
    kTimestampTz,
    kInterval,
    kUuid,
    kBytes,
    kBit,
    kVarbit,
    kJson,
    kJsonb,
    kStruct,  ///< also a map
};

/// The properties of a SQL type that its keys depend on. For an array, those of its elements.
struct KeyType {
    KeyKind kind = KeyKind::kText;
    bool is_array = false;
    bool is_nested = false;  ///< The elements are arrays or structs.
    /// The first type modifier, such as the length of a CHAR or the precision of a decimal.
    std::optional<int> modifier = {};
    int scale = 0;  ///< the most fractional digits of a decimal or of seconds
    std::int64_t least = 0;
    std::uint64_t greatest = 0;  ///< With `least`, the range of an integer.

    [[nodiscard]] KeyType element() const {
        KeyType type = *this;
        type.is_array = false;
        return type;
    }
    [[nodiscard]] bool is_number() const {
        return !is_array && kind >= KeyKind::kBoolean && kind <= KeyKind::kDouble;
    }
    /// NUMERIC without modifiers is stored as (38,18), whatever scale its values have.
    [[nodiscard]] bool is_unconstrained() const { return modifier == 38 && scale == 18; }
};

[[nodiscard]] KeyType key_type_of(std::string_view sql_type);
/// Whether each value that fits both SQL types has the same canonical key in them.
[[nodiscard]] bool have_same_keys(std::string_view first_type, std::string_view second_type);

/// Returns the canonical text of one value, or nothing if the type cannot hold it without rounding.
/// A timestamp without an offset is in UTC. Nested values must be canonical already. As in a
/// SQL literal, `\x0061` is two bytes, although three other bytes have this canonical text.
[[nodiscard]] std::optional<std::string> key_text(std::string_view text, const KeyType& type);

/// These two convert between a key and the texts of its columns.
[[nodiscard]] std::string join_key(std::span<const std::string> texts,
                                   std::span<const KeyType> types);
[[nodiscard]] std::optional<std::vector<std::string>> split_key(std::string_view key,
                                                                std::size_t column_count);

/// These two convert between the text of an array, such as `[a, 'b,c', NULL]`, and its elements.
/// `split_array` also accepts double quotes, but no nested value.
using ArrayElements = std::vector<std::optional<std::string>>;
[[nodiscard]] std::string join_array(std::span<const std::optional<std::string>> elements);
[[nodiscard]] std::optional<ArrayElements> split_array(std::string_view text);

/// Applies `key_text` to each column of the PRIMARY KEY. Without one, any key is canonical.
[[nodiscard]] std::expected<std::string, std::string> encode_key(std::string_view key,
                                                                 std::span<const Column> columns);
/// Whether the key is canonical.
[[nodiscard]] bool is_encoded_key(std::string_view key, std::span<const Column> columns);

/// Returns an exact number without an exponent, with at least `scale_min` fractional digits.
[[nodiscard]] std::optional<std::string> plain_number(std::string_view text, std::size_t scale_min);
/// These two convert between bytes and DuckDB's text of a BLOB, in which `\xFF` is one byte.
[[nodiscard]] std::string blob_text(std::string_view bytes);
[[nodiscard]] std::string bytes_of_blob(std::string_view text);

}  // namespace dlog::schema
