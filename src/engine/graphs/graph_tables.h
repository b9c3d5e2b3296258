/// Which tables a graph's elements are in: the one that CREATE GRAPH has made, or those that
/// CREATE PROPERTY GRAPH names.
#pragma once

#include <string>

#include "cypher/translator/translator.h"
#include "duck/duckdb.h"
#include "contract/log.h"

namespace dlog::duck {

struct GraphTables {
    cypher::GraphSql sql;
    /// Its own table, which can be written; null if the graph is made of others.
    contract::TopicPtr topic;
    std::string table;  ///< as SQL names it
};

/// `time` follows each table's name. Throws 42P01 or 42809 if there is no graph of that name.
GraphTables find_graph(duckdb::ClientContext& context, const std::string& name,
                       const std::string& time = {});

/// CREATE PROPERTY GRAPH as a statement that DuckDB has: a table with the definition in it.
std::string store_property_graph(const std::string& definition);

}  // namespace dlog::duck
