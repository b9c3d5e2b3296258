/// Finds the tables that hold a graph's elements: the table created by CREATE GRAPH, or the tables
/// listed in CREATE PROPERTY GRAPH.
#pragma once

#include <string>

#include "contract/log.h"
#include "cypher/translator/translator.h"
#include "duck/duckdb.h"

namespace dlog::duck {

struct GraphTables {
    cypher::GraphSql sql;
    /// The graph's own writable table; null if the graph is defined over other tables.
    contract::TopicPtr topic;
    std::string table;  ///< the qualified SQL name
};

/// `time` is a time travel clause, appended to each table name. Throws 42P01 or 42809 if no graph
/// has this name.
GraphTables find_graph(duckdb::ClientContext& context, const std::string& name,
                       const std::string& time = {});

/// Rewrites CREATE PROPERTY GRAPH as a CREATE TABLE whose one row holds the definition.
std::string store_property_graph(const std::string& definition);

}  // namespace dlog::duck
