/// Finds the tables that hold a graph's elements: the table created by CREATE GRAPH, or the tables
/// listed in CREATE PROPERTY GRAPH.
#pragma once

#include <string>

#include "contract/log.h"
#include "duck/duckdb.h"
#include "graphs/cypher/translator/translator.h"

namespace dlog::duck {

struct GraphTables {
    cypher::GraphSql sql;
    /// The graph's own writable table; null if the graph is defined over other tables.
    contract::TopicPtr topic;
    std::string table;  ///< the qualified SQL name
};

/// The tables are read as of `at`, a TIMESTAMPTZ, unless it is NULL. Throws 42P01 or 42809 if no
/// graph has this name, and 0A000 if the graph or its columns were different at that time.
GraphTables find_graph(duckdb::ClientContext& context, const std::string& name,
                       const duckdb::Value& at = duckdb::Value());

/// Rewrites CREATE PROPERTY GRAPH as a CREATE TABLE whose one row holds the definition.
std::string store_property_graph(const std::string& definition);

}  // namespace dlog::duck
