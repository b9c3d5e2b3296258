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
#include <vector>

#include "cypher/graph.h"
#include "duck/duckdb.h"
#include "rowstore/row_lookup.h"
#include "tables/keyed_table.h"
#include "types/json_document.h"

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

/// Reads in the session's transaction, which must not have changed the graph. The functions return
/// nullopt if no suitable index exists, and throw on error.
class GraphElements {
  public:
    /// Returns null if the table lacks the columns that CREATE GRAPH defines.
    static std::unique_ptr<GraphElements> open(duckdb::ClientContext& context, KeyedTable& table);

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

    GraphElements(duckdb::ClientContext& context, KeyedTable& table, Columns columns)
        : context_(context), table_(table), columns_(columns) {}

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
    std::map<std::vector<duckdb::idx_t>, RowLookup> lookups_;  ///< keyed by column list
};

}  // namespace dlog::duck
