/// The columns of a topic's column files (Parquet), and the field ids that identify them to
/// readers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "tables/table.h"

namespace dlog::duck {

struct FileColumn {
    std::string name;
    duckdb::LogicalType type;
    /// Parquet's and Iceberg's field id.
    std::int32_t id = 0;
    Source source = Source::kRow;
    /// The name in the file: for a declared column its member, which a rename does not change.
    std::string stored_name = name;
    /// The type in the file, to which the writer casts the values.
    duckdb::LogicalType stored_type = type;
};

/// Returns the field id of a column, or 0 for `Source::kRow`. The id of a declared column is a hash
/// of its member and type, so it is stable and need not be stored.
[[nodiscard]] std::int32_t field_id(const contract::Topic& topic, Source source);
/// Returns the field id of a nested column's child: "element", "key", "value", or a member name.
[[nodiscard]] std::int32_t child_field_id(std::int32_t parent, std::string_view name);
/// Returns the children of a nested type, with their Parquet names.
[[nodiscard]] duckdb::child_list_t<duckdb::LogicalType> children_of(
    const duckdb::LogicalType& type);
/// Hashes the topic's declared columns, for `FileName::columns`.
[[nodiscard]] std::uint32_t hash_of_columns(const contract::Topic& topic);

/// The sizes of row groups and files are tuned for at most this many columns.
inline constexpr std::int64_t kUsualWidth = 16;
/// Estimates how many Parquet columns the declared columns need, counting each STRUCT member.
[[nodiscard]] std::int64_t width_of(const contract::Topic& topic);
/// Whether the topic has too many columns for a column file of its records or of its rows.
[[nodiscard]] bool is_too_wide(const contract::Topic& topic);
/// Whether the topic is eligible for column files. Without declared columns a file saves no
/// parsing, so such a topic must enable them explicitly.
[[nodiscard]] bool may_have_files(const contract::Topic& topic);

/// Returns the number of Parquet leaf columns for a column of this type.
[[nodiscard]] std::int64_t count_leaves(const duckdb::LogicalType& type);
/// Whether this type and its values survive a round trip through Parquet.
[[nodiscard]] bool fits_file(const duckdb::LogicalType& type);

/// Returns `_partition`, `_offset`, `_timestamp`, `_key`, `_headers`, `_error`, `_rest`, and then
/// the declared columns that Parquet supports. `_rest` is a JSON object of the remaining members,
/// or NULL. A topic without declared columns has `_value` instead of `_error` and `_rest`. Requires
/// an active transaction.
[[nodiscard]] std::vector<FileColumn> file_columns(duckdb::ClientContext& context,
                                                   const contract::Topic& topic);
/// Returns the columns of a file that is written only for Iceberg readers: the system columns of
/// `file_columns`, and every declared column. Their names are valid in Iceberg and unique, and
/// their stored types hold all values exactly (docs/guides/sql/apache-iceberg-tables.md). Requires
/// an active transaction.
[[nodiscard]] std::vector<FileColumn> export_columns(duckdb::ClientContext& context,
                                                     const contract::Topic& topic);

/// Limits the sorted copies per file. Each takes 12 bytes per record, which can exceed the size of
/// the column file.
inline constexpr std::size_t kSortedMax = 8;
/// Returns the declared columns that get sorted copies: the first column of each index. The result
/// has no duplicates and at most kSortedMax entries.
[[nodiscard]] std::vector<Source> sorted_columns(const contract::Topic& topic);

/// Returns the columns by which merged files are sorted: the declared columns, `_key` and
/// `_timestamp` that `clustering.columns` names, in its order, and at most kSortedMax.
[[nodiscard]] std::vector<Source> clustering_columns(const contract::Topic& topic);
/// Hashes the clustering columns, for `FileName::clustering`. Returns 0 only if there are none.
[[nodiscard]] std::uint32_t hash_of_clustering(const contract::Topic& topic);

/// Returns the value of the FIELD_IDS option for DuckDB's Parquet writer.
[[nodiscard]] duckdb::Value field_ids_option(const std::vector<FileColumn>& columns);

}  // namespace dlog::duck
