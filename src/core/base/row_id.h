/// The identity of rows in a table without a PRIMARY KEY (docs/decisions/0066).
///
/// Each record of such a table is a new row, whatever its key, unless the key is a *row id*. A
/// record with a row id replaces that row, or deletes it if it has no value. Only SQL writes those.
///
/// A row id is `dlog-row:PARTITION:ORIGIN`. The origin is the offset of the record that added the
/// row. A row that SQL inserts with a row id has no offset yet, so its origin is a unique text that
/// starts with a letter.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace dlog {

inline constexpr std::string_view kRowIdPrefix = "dlog-row:";

/// The reason to reject a new row whose key `is_row_id`.
inline constexpr std::string_view kReservedKeyText =
    "keys that start with dlog-row: are reserved for UPDATE and DELETE: choose another key";

[[nodiscard]] inline bool is_row_id(std::string_view key) {
    return key.starts_with(kRowIdPrefix);
}

[[nodiscard]] std::string row_id(std::int32_t partition, std::string_view origin);
/// Returns the id of the row that the record at this position adds.
[[nodiscard]] std::string row_id(std::int32_t partition, std::int64_t offset);

/// Returns the origin of a row id, if that is an offset.
[[nodiscard]] std::optional<std::int64_t> offset_in_row_id(std::string_view key);

/// Returns the partition that a row id names. Any other key is hashed as by `partition_for_key`.
[[nodiscard]] std::int32_t partition_for_row_id(ByteView key, std::int32_t partition_count);

}  // namespace dlog
