/// The nodes and relationships of a stored graph, found by the indexes of its view.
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
#include "types/json_document.h"
#include "tables/keyed_table.h"
#include "rowstore/row_lookup.h"

namespace dlog::duck {

/// The properties of an element are the JSON that is stored. Parts that were not asked for are
/// empty.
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

/// The value of a property in the JSON of all. `name` is as `cypher::stored_name` writes it. Null
/// if there is none, or no document.
const duckdb_yyjson::yyjson_val* stored_property(const JsonDocument& properties,
                                                 std::string_view name);

/// Reads within the session's transaction, which has not changed the graph. Its functions return
/// nothing if there is no index for them, and throw.
class GraphElements {
  public:
    /// Null if the table does not have the columns that CREATE GRAPH gives it.
    static std::unique_ptr<GraphElements> open(duckdb::ClientContext& context, KeyedTable& table);

    std::optional<std::vector<NodeRow>> nodes(std::span<const std::int64_t> ids,
                                              cypher::Parts parts);
    /// The whole nodes whose property may have one of the values. Also returns nothing if more than
    /// about `most` would have to be read.
    std::optional<std::vector<NodeRow>> nodes_with(std::string_view key,
                                                   std::span<const cypher::Value> values,
                                                   std::size_t most);
    std::optional<std::vector<RelationshipRow>> relationships(std::span<const std::int64_t> ids);
    /// The relationships that the hop follows from these nodes; one between two of them may be
    /// there twice. Also returns nothing if more than about `most` would have to be read.
    std::optional<std::vector<RelationshipRow>> follow(std::span<const std::int64_t> nodes,
                                                       const cypher::Hop& hop, std::size_t most);

  private:
    struct Columns {
        duckdb::idx_t id, labels, type, from, to, properties;
    };

    GraphElements(duckdb::ClientContext& context, KeyedTable& table, Columns columns)
        : context_(context), table_(table), columns_(columns) {}

    /// Each column of a row costs about as much as finding the row, so none is read in vain.
    RowLookup& lookup_of(std::vector<duckdb::idx_t> columns);
    /// The columns that `add_node` takes.
    RowLookup& lookup_of_nodes(cypher::Parts parts);
    /// Adds the relationships of the hop's types that have one of the ids in the column.
    [[nodiscard]] bool add_relationships(duckdb::idx_t column, std::span<const std::int64_t> ids,
                                         const cypher::Hop& hop, std::size_t most,
                                         std::vector<RelationshipRow>& all);

    duckdb::ClientContext& context_;
    KeyedTable& table_;
    const Columns columns_;
    std::map<std::vector<duckdb::idx_t>, RowLookup> lookups_;  ///< by the columns that they read
};

}  // namespace dlog::duck
