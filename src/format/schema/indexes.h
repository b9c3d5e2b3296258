/// The `indexes` topic setting: one line per user-defined index.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"

namespace dlog::schema {

inline constexpr std::string_view kIndexesSetting = "indexes";

/// Index methods. The first two are PostgreSQL's, and both are implemented with sorted rows.
inline constexpr std::string_view kBtreeIndex = "btree";
inline constexpr std::string_view kHashIndex = "hash";
/// An index on properties of graph nodes.
inline constexpr std::string_view kPropertyIndex = "property";

/// The same limit as in PostgreSQL.
inline constexpr std::size_t kIndexColumnsMax = 32;

struct IndexColumn {
    std::string name;
    bool is_descending = false;
    /// Defaults to `is_descending`, as in PostgreSQL.
    bool has_nulls_first = false;

    bool operator==(const IndexColumn&) const = default;
};

/// `sales_city_idx btree (city, day DESC)`, or `names property "User" (name)`.
struct Index {
    std::string name;
    std::string kind;
    /// For `kPropertyIndex`, the node label. `columns` then lists property names.
    std::string label = {};
    std::vector<IndexColumn> columns = {};

    bool operator==(const Index&) const = default;
};

/// Parses the optional sort order after a column name, such as `DESC NULLS LAST`.
void read_index_order(SqlReader& reader, IndexColumn& column);

/// Lines may be separated by semicolons. Accepts unknown index kinds, which a newer version may
/// have written, and unknown columns, which may have been dropped. The error message has no final
/// period.
[[nodiscard]] std::expected<std::vector<Index>, std::string> parse_indexes(std::string_view text);
/// Validates a new value of the setting. Unlike `parse_indexes`, it rejects unknown kinds.
[[nodiscard]] std::expected<void, std::string> check_indexes(std::string_view text);

[[nodiscard]] std::string indexes_text(const std::vector<Index>& indexes);
/// The definition without the name, as it follows USING in SQL.
[[nodiscard]] std::string index_definition(const Index& index);

}  // namespace dlog::schema
