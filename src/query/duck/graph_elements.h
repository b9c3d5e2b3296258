/// The nodes and relationships of a stored graph, found by the indexes of its view.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cypher/graph.h"
#include "duck/duckdb.h"
#include "duck/keyed_table.h"
#include "duck/row_lookup.h"

namespace dlog::duck {

/// The properties of an element are the JSON that is stored.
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

/// Reads within the session's transaction, which has not changed the graph. Its functions return
/// nothing if there is no index for them, and throw.
class GraphElements {
  public:
    /// Null if the table does not have the columns that CREATE GRAPH gives it.
    static std::unique_ptr<GraphElements> open(duckdb::ClientContext& context, KeyedTable& table);
    GraphElements(RowLookup nodes, RowLookup relationships, duckdb::idx_t from, duckdb::idx_t to)
        : nodes_(std::move(nodes)),
          relationships_(std::move(relationships)),
          from_(from),
          to_(to) {}

    std::optional<std::vector<NodeRow>> nodes(std::span<const std::int64_t> ids);
    std::optional<std::vector<RelationshipRow>> relationships(std::span<const std::int64_t> ids);
    /// The relationships that the hop follows from these nodes; one between two of them may be
    /// there twice. Also returns nothing if more than about `most` would have to be read.
    std::optional<std::vector<RelationshipRow>> follow(std::span<const std::int64_t> nodes,
                                                       const cypher::Hop& hop, std::size_t most);

  private:
    RowLookup nodes_;
    RowLookup relationships_;
    const duckdb::idx_t from_;
    const duckdb::idx_t to_;
};

}  // namespace dlog::duck
