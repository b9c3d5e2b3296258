/// The `indexes` topic setting: one line per user-defined index.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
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
/// The search indexes: an inverted index of one text column, and a graph of one vector column.
inline constexpr std::string_view kFulltextIndex = "fulltext";
inline constexpr std::string_view kHnswIndex = "hnsw";

/// The same limit as in PostgreSQL.
inline constexpr std::size_t kIndexColumnsMax = 32;

struct IndexColumn {
    std::string name;
    bool is_descending = false;
    /// Defaults to `is_descending`, as in PostgreSQL.
    bool has_nulls_first = false;
    /// In lower case. Only an hnsw index has one.
    std::string operator_class = {};

    bool operator==(const IndexColumn&) const = default;
};

/// `sales_city_idx btree (city, day DESC)`, `names property "User" (name)`, or
/// `nearest hnsw (embedding vector_l2_ops) WITH (m = '8')`.
struct Index {
    std::string name;
    std::string kind;
    /// For `kPropertyIndex`, the node label. `columns` then lists property names.
    std::string label = {};
    std::vector<IndexColumn> columns = {};
    /// The parameters of WITH, by lower-case name. Only a search index has any.
    std::map<std::string, std::string> options = {};

    [[nodiscard]] bool is_search() const { return kind == kFulltextIndex || kind == kHnswIndex; }
    bool operator==(const Index&) const = default;
};

enum class VectorMetric : std::uint8_t { kL2, kInnerProduct, kCosine, kL1 };
/// pgvector's operator classes, in the order of `VectorMetric`.
inline constexpr std::string_view kVectorOperatorClasses[] = {"vector_l2_ops", "vector_ip_ops",
                                                              "vector_cosine_ops", "vector_l1_ops"};
/// pgvector also limits an hnsw index to this many dimensions.
inline constexpr std::size_t kHnswDimensionsMax = 2000;

/// The parameters of an hnsw index, with pgvector's defaults.
struct HnswOptions {
    VectorMetric metric = VectorMetric::kL2;
    std::uint32_t m = 16;
    std::uint32_t ef_construction = 64;
};

/// Fails unless the index has one column with an operator class, and known parameters in range.
[[nodiscard]] std::expected<HnswOptions, std::string> hnsw_options(const Index& index);
/// The name of a fulltext index's analyzer, which is `simple` by default. Fails unless the index
/// has one column and no other parameter. It does not check that the analyzer exists.
[[nodiscard]] std::expected<std::string, std::string> fulltext_analyzer(const Index& index);

/// Parses an optional `WITH (name = value, ...)`. Returns false on a syntax error or a repeated
/// name.
[[nodiscard]] bool read_index_options(SqlReader& reader, Index& index);

/// Parses the optional operator class after a column name.
void read_operator_class(SqlReader& reader, IndexColumn& column);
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
