/// The setting `indexes` of a topic: one line for each index that its users have made.
#pragma once

#include <cstddef>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"

namespace dlog::schema {

inline constexpr std::string_view kIndexesSetting = "indexes";

/// Kinds of indexes. The first two are PostgreSQL's, and both are served by rows in order.
inline constexpr std::string_view kBtreeIndex = "btree";
inline constexpr std::string_view kHashIndex = "hash";
/// An index of properties of a graph's nodes.
inline constexpr std::string_view kPropertyIndex = "property";

/// As in PostgreSQL.
inline constexpr std::size_t kIndexColumnsMost = 32;

struct IndexColumn {
    std::string name;
    bool is_descending = false;
    /// As in PostgreSQL, it is `is_descending` unless the line says otherwise.
    bool has_nulls_first = false;

    bool operator==(const IndexColumn&) const = default;
};

/// `sales_city_idx btree (city, day DESC)`, or `names property "User" (name)`.
struct Index {
    std::string name;
    std::string kind;
    /// The label of the nodes, if the kind is `kPropertyIndex`. Its columns are properties then.
    std::string label = {};
    std::vector<IndexColumn> columns = {};

    bool operator==(const Index&) const = default;
};

/// Takes what may follow the name of a column, such as `DESC NULLS LAST`.
void read_index_order(SqlReader& reader, IndexColumn& column);

/// A semicolon may stand between two lines. Takes any kind, since a later version may have written
/// the text, and any column, since it may have been dropped. The error is a sentence without a full
/// stop.
[[nodiscard]] std::expected<std::vector<Index>, std::string> parse_indexes(std::string_view text);
/// Like `parse_indexes`, for a new value of the setting: it also refuses unknown kinds.
[[nodiscard]] std::expected<void, std::string> check_indexes(std::string_view text);

[[nodiscard]] std::string indexes_text(const std::vector<Index>& indexes);
/// The line without the name, which is also what follows USING in SQL.
[[nodiscard]] std::string index_definition(const Index& index);

}  // namespace dlog::schema
