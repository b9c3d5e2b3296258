/// A stored graph, as queries that change it read and write it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cypher/graph.h"
#include "cypher/interpreter/interpreter.h"
#include "duck/duckdb.h"
#include "graphs/graph_elements.h"
#include "graphs/graph_links.h"
#include "graphs/graph_tables.h"

namespace dlog::duck {

/// Reads within the session's transaction. DuckDB's exceptions pass through the interpreter.
class StoredGraph : public cypher::Source {
  public:
    StoredGraph(duckdb::ClientContext& context, const std::string& name);

    const cypher::GraphSql& sql() const { return graph_.sql; }
    /// Whether it is worthwhile to look elements up, where SQL could run the query too.
    bool is_large() const;
    /// Sets how many elements may be loaded from now on, and refuses to load all. Without a number,
    /// there is no limit.
    void limit(std::optional<std::int64_t> elements) { room_ = elements; }
    /// Runs a SELECT of the session's own. Throws.
    duckdb::unique_ptr<duckdb::MaterializedQueryResult> ask(const std::string& sql);

    cypher::Result<void> load_nodes(std::string_view label, std::string_view key,
                                    std::span<const cypher::Value> values,
                                    cypher::Graph& graph) override;
    cypher::Result<void> load_relationships(std::span<const std::int64_t> nodes,
                                            const cypher::Hop& hop, cypher::Graph& graph) override;
    cypher::Result<void> load_ways(std::span<const std::int64_t> relationships,
                                   cypher::Graph& graph) override;
    std::vector<cypher::Link> read_links(std::span<const std::int64_t> nodes,
                                         const cypher::Hop& hop) override;

    /// Makes the changes part of the transaction. If new elements have ids that stored ones have
    /// already, it adds these ids to `taken` and returns false.
    bool write(std::vector<cypher::ElementChange> changes, std::unordered_set<std::int64_t>& taken);

  private:
    /// Counts elements that are going to be loaded. Fails if the limit does not allow them.
    cypher::Result<void> take_room(std::int64_t elements);
    /// How many elements one lookup in an index may find.
    std::size_t lookup_most() const;
    /// Null if the indexes of the graph's view cannot be used.
    GraphElements* elements();

    // These find rows by SQL, or by an index if there is one.

    std::vector<NodeRow> select_nodes(const std::string& condition, cypher::Parts parts);
    std::vector<NodeRow> read_nodes(std::span<const std::int64_t> ids, cypher::Parts parts);
    std::vector<RelationshipRow> select_relationships(const std::string& condition,
                                                      const cypher::Hop& hop);

    cypher::Result<void> add_nodes(std::vector<NodeRow> rows, cypher::Parts parts,
                                   cypher::Graph& graph);
    /// Adds the nodes to which the hop leads too.
    cypher::Result<void> add_relationships(std::vector<RelationshipRow> rows,
                                           const cypher::Hop& hop, cypher::Graph& graph);

    duckdb::ClientContext& context_;
    const GraphTables graph_;
    /// The transaction sees the records before it, and nothing else; not set if it has changed the
    /// graph itself, or if the graph is made of tables.
    std::optional<std::int64_t> end_;
    /// Set at the first use.
    std::optional<std::unique_ptr<GraphElements>> elements_;
    /// How many links were read through the indexes.
    std::int64_t link_count_ = 0;
    /// Set once the indexes do not serve for links.
    std::optional<GraphLinks> links_;
    /// Elements that may still be loaded, if there is a limit.
    std::optional<std::int64_t> room_;
};

/// Whether a graph of this name has so many elements that `StoredGraph::is_large` may say so.
bool has_large_graph(duckdb::ClientContext& context, const std::string& name);

}  // namespace dlog::duck
