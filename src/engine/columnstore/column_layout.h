/// The columns of a topic's column files, and the numbers by which readers know them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "tables/table.h"
#include "contract/log.h"

namespace dlog::duck {

struct FileColumn {
    std::string name;
    duckdb::LogicalType type;
    /// Parquet's and Iceberg's field id.
    std::int32_t id = 0;
    Source source = Source::kRow;
};

/// The field id of a column. That of a declared column is a hash of its name and type, so it never
/// changes and needs no list. Returns 0 for `Source::kRow`.
[[nodiscard]] std::int32_t field_id(const contract::Topic& topic, Source source);
/// The field id of a part of a nested column: "element", "key", "value", or a member's name.
[[nodiscard]] std::int32_t child_field_id(std::int32_t parent, std::string_view name);
/// The parts of a nested type, by the names that Parquet has for them.
[[nodiscard]] duckdb::child_list_t<duckdb::LogicalType> children_of(
    const duckdb::LogicalType& type);
/// As `FileName::columns`.
[[nodiscard]] std::uint32_t hash_of_columns(const contract::Topic& topic);

/// The sizes of row groups and files are meant for up to so many columns.
inline constexpr std::int64_t kUsualWidth = 16;
/// About how many columns a file has for the declared ones, if each member of a STRUCT counts.
[[nodiscard]] std::int64_t width_of(const contract::Topic& topic);
/// Then no file is made, of its records or of its rows.
[[nodiscard]] bool is_too_wide(const contract::Topic& topic);
/// Whether the topic's records may get column files. Without declared columns a file spares no
/// parsing, so it has to be asked for.
[[nodiscard]] bool may_have_files(const contract::Topic& topic);

/// The columns that Parquet has for a column of this type.
[[nodiscard]] std::int64_t count_leaves(const duckdb::LogicalType& type);
/// Whether a column of this type comes back from Parquet with the same type and values.
[[nodiscard]] bool fits_file(const duckdb::LogicalType& type);

/// `_partition`, `_offset`, `_timestamp`, `_key`, `_headers`, `_error`, `_rest`, then the declared
/// columns that fit. `_rest` is an object of the members that are in none of these, or NULL. A
/// topic without declared columns has `_value` in the place of `_error` and `_rest`. Needs a
/// session's transaction.
[[nodiscard]] std::vector<FileColumn> file_columns(duckdb::ClientContext& context,
                                                   const contract::Topic& topic);

/// A sorted copy takes 12 bytes a record, which may be more than all of its file.
inline constexpr std::size_t kSortedMost = 8;
/// The declared columns that get sorted copies: those of `clustering.columns`, and the first of
/// each index. Each is there once, and there are at most kSortedMost.
[[nodiscard]] std::vector<Source> sorted_columns(const contract::Topic& topic);

/// The value of the option FIELD_IDS of DuckDB's writer.
[[nodiscard]] duckdb::Value field_ids_option(const std::vector<FileColumn>& columns);

}  // namespace dlog::duck
