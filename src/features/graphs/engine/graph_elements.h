/// Looks up the nodes and relationships of a stored graph in the indexes of its row store.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "duck/duckdb.h"
#include "duck/types/json_document.h"
#include "graphs/cypher/graph.h"
#include "rowstore/row_lookup.h"
#include "tables/keyed_table.h"
#include "tables/time_travel.h"
#include "tables/write_set.h"

namespace dlog::duck {

/// `properties` is the stored JSON. Parts that were not requested are empty.
struct NodeRow {
    std::int64_t id = 0;
    std::vector<std::string> labels = {};
    std::optional<std::string> properties = {};
};
struct RelationshipRow {
    std::int64_t id = 0;
    std::string type = {};
    std::int64_t from = 0;
    std::int64_t to = 0;
    std::optional<std::string> properties = {};
};

/// Returns one property from an element's JSON, or null if the property or the document is missing.
/// `name` must be in the form of `cypher::stored_name`.
const duckdb_yyjson::yyjson_val* stored_property(const JsonDocument& properties,
                                                 std::string_view name);

/// Reads in the session's transaction, including its own writes. The functions return nullopt if no
/// suitable index exists, and throw on error.
class GraphElements {
  public:
    /// Reads the graph as of `at`, if that is set. Returns null if the table lacks the columns that
    /// CREATE GRAPH defines, or if the transaction has changed too many elements.
    static std::unique_ptr<GraphElements> open(duckdb::ClientContext& context, KeyedTable& table,
                                               const std::optional<PointInTime>& at);

    std::optional<std::vector<NodeRow>> nodes(std::span<const std::int64_t> ids,
                                              cypher::Parts parts);
    /// Returns the complete nodes whose property may equal one of the values. Also returns nullopt
    /// if more than about `most` nodes would have to be read.
    std::optional<std::vector<NodeRow>> nodes_with(std::string_view key,
                                                   std::span<const cypher::Value> values,
                                                   std::size_t most);
    std::optional<std::vector<RelationshipRow>> relationships(std::span<const std::int64_t> ids);
    /// Returns the relationships of these nodes that match the hop (one step of a pattern). A
    /// relationship between two of the nodes may appear twice. Also returns nullopt if more than
    /// about `most` would have to be read.
    std::optional<std::vector<RelationshipRow>> follow(std::span<const std::int64_t> nodes,
                                                       const cypher::Hop& hop, std::size_t most);

  private:
    struct Columns {
        duckdb::idx_t id, labels, type, from, to, properties;
    };

    GraphElements(duckdb::ClientContext& context, KeyedTable& table, Columns columns,
                  std::optional<PointInTime> at)
        : context_(context), table_(table), columns_(columns), at_(std::move(at)) {}

    /// Decodes the transaction's write set, which the indexes do not cover.
    void read_changes(std::span<const RowChange> changes);
    /// Whether the transaction has replaced or deleted this stored row. Its first column is the id.
    bool is_changed(duckdb::DataChunk& rows, duckdb::idx_t row) const;

    /// Returns a lookup of only these columns: reading a column costs about as much as finding the
    /// row.
    RowLookup& lookup_of(std::vector<duckdb::idx_t> columns);
    /// Returns a lookup of the columns that `add_node` expects.
    RowLookup& lookup_of_nodes(cypher::Parts parts);
    /// Adds the relationships of the hop's types that have one of the ids in the column.
    [[nodiscard]] bool add_relationships(duckdb::idx_t column, std::span<const std::int64_t> ids,
                                         const cypher::Hop& hop, std::size_t most,
                                         std::vector<RelationshipRow>& all);

    duckdb::ClientContext& context_;
    KeyedTable& table_;
    const Columns columns_;
    const std::optional<PointInTime> at_;
    std::map<std::vector<duckdb::idx_t>, RowLookup> lookups_;  ///< keyed by column list
    /// The elements that the transaction has written or deleted, and the rows that it has written.
    std::unordered_set<std::int64_t> changed_ids_;
    std::vector<NodeRow> own_nodes_;
    std::vector<RelationshipRow> own_relationships_;
};

}  // namespace dlog::duck
