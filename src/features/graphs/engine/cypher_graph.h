/// Reads and writes a stored graph for the Cypher interpreter.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "duck/duckdb.h"
#include "graphs/cypher/graph.h"
#include "graphs/cypher/interpreter/interpreter.h"
#include "graphs/engine/graph_elements.h"
#include "graphs/engine/graph_links.h"
#include "graphs/engine/graph_tables.h"

namespace dlog::duck {

/// Reads within the session's transaction. DuckDB's exceptions pass through the interpreter.
class StoredGraph : public cypher::Source {
  public:
    StoredGraph(duckdb::ClientContext& context, const std::string& name);
    /// For use while DuckDB plans a statement, when no other query can run. Only `run_narrow` may
    /// be called.
    StoredGraph(duckdb::ClientContext& context, KeyedTable& table,
                const std::optional<PointInTime>& at);

    const cypher::GraphSql& sql() const { return graph_.sql; }
    /// Interprets a query that reads only a small part of a large graph, through the indexes.
    /// Returns nullopt for any other query, and for one that fails. The caller must then discard
    /// `graph`, and run the query without limits to get its real outcome.
    std::optional<cypher::Table> run_narrow(const cypher::Query& query,
                                            const cypher::Environment& environment,
                                            cypher::Graph& graph, cypher::Ids& ids);
    /// Runs an internal SELECT in the session. Throws on error.
    duckdb::unique_ptr<duckdb::MaterializedQueryResult> ask(const std::string& sql);

    cypher::Result<void> load_nodes(std::string_view label, std::string_view key,
                                    std::span<const cypher::Value> values,
                                    cypher::Graph& graph) override;
    cypher::Result<void> load_relationships(std::span<const std::int64_t> nodes,
                                            const cypher::Hop& hop, cypher::Graph& graph) override;
    cypher::Result<void> load_paths(std::span<const std::int64_t> relationships,
                                    cypher::Graph& graph) override;
    std::vector<cypher::Link> read_links(std::span<const std::int64_t> nodes,
                                         const cypher::Hop& hop) override;

    /// Adds the changes to the transaction. If the ids of new elements collide with stored ids,
    /// adds those ids to `taken` and returns false.
    bool write(std::vector<cypher::ElementChange> changes, std::unordered_set<std::int64_t>& taken);

  private:
    /// Counts elements against the limit before they are loaded. Fails if the limit is exceeded.
    cypher::Result<void> take_room(std::int64_t elements);
    /// Returns the maximum number of elements for one index lookup.
    std::size_t lookup_max() const;
    /// Returns null if the indexes of the graph's row store cannot be used.
    GraphElements* elements();

    // These functions use an index if there is one, and SQL otherwise.

    std::vector<NodeRow> select_nodes(const std::string& condition, cypher::Parts parts);
    std::vector<NodeRow> read_nodes(std::span<const std::int64_t> ids, cypher::Parts parts);
    std::vector<RelationshipRow> select_relationships(const std::string& condition,
                                                      const cypher::Hop& hop);

    cypher::Result<void> add_nodes(std::vector<NodeRow> rows, cypher::Parts parts,
                                   cypher::Graph& graph);
    /// Adds the relationships to `graph`, together with the nodes at their other ends.
    cypher::Result<void> add_relationships(std::vector<RelationshipRow> rows,
                                           const cypher::Hop& hop, cypher::Graph& graph);

    duckdb::ClientContext& context_;
    const GraphTables graph_;
    const bool is_planning_ = false;
    /// The sum of the end offsets of the transaction's snapshot. Unset if the graph is defined over
    /// other tables.
    std::optional<std::int64_t> end_;
    /// Initialized on first use.
    std::optional<std::unique_ptr<GraphElements>> elements_;
    /// The number of links (relationships without their properties) read through the indexes.
    std::int64_t link_count_ = 0;
    /// All relationships, without properties. A scan loads them once the indexes are unavailable or
    /// too slow.
    std::optional<GraphLinks> links_;
    /// Elements that may still be loaded, if there is a limit. It also rules out full scans.
    std::optional<std::int64_t> room_;
};

/// Whether the named graph is large enough for `StoredGraph::run_narrow`.
bool has_large_graph(duckdb::ClientContext& context, const std::string& name);

}  // namespace dlog::duck
