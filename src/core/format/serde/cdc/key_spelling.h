/// How a producer spells the values of one key column. A *pattern* is such a value with its data
/// removed, and is part of the setting `key.format`:
///
/// | pattern | values |
/// | --- | --- |
/// | `0`, `""` | numbers, counts and booleans; strings as SQL prints them, or base64 |
/// | `0.00`, `"0.00"` | decimals with at least this many fractional digits |
/// | `"   "` | strings that are padded to this length |
/// | `"FFFFFFFF"` | UUIDs in uppercase |
/// | `"0000-00-00T00:00:00.000Z"`, `"P0"` | times and intervals; see `string_of_time` |
/// | `{}`, `{"precision":6}` | Debezium's objects for decimals and times |
/// | `[0]` | arrays, with the pattern of their first element; `[]` if that is not known |
///
/// The pattern, and not the column, has the length and the scale, so stored keys stay valid when
/// the column is widened.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "schema/key_text.h"
#include "serde/cdc/logical_types.h"

namespace dlog::cdc {

struct KeySpelling {
    /// Returns the pattern of a JSON value.
    [[nodiscard]] static std::string pattern_of(std::string_view json, const schema::KeyType& type);

    /// Returns the reason why no value can be converted, or an empty string.
    [[nodiscard]] std::string find_fault() const;
    /// Returns the canonical text (schema/key_text.h) of a JSON value, in whichever spelling.
    [[nodiscard]] Result<std::string> read(std::string_view json) const;
    /// The inverse. It drops what the spelling cannot hold: read the result, and compare.
    [[nodiscard]] std::optional<std::string> write(std::string_view text) const;

    schema::KeyType type;
    Encoding encoding;
    std::string pattern;
};

}  // namespace dlog::cdc
