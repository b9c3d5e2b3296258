/// Makes functions of SQL out of questions to the session's node. They are called seldom, so they
/// work value by value.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "duck/duckdb.h"
#include "contract/node.h"

namespace dlog::duck {

/// Throws 0A000 if the session has no node.
contract::Node& node_of(duckdb::ClientContext& context);

/// A text from another process, with U+FFFD for bytes that are no UTF-8.
duckdb::Value valid_text_value(std::string_view text);

using NodeArguments = std::span<const duckdb::Value>;

struct NodeFunction {
    const char* name;
    std::vector<duckdb::vector<duckdb::LogicalType>> forms;
    duckdb::LogicalType result;
    std::function<duckdb::Value(duckdb::ClientContext& context, NodeArguments arguments)> call;
    /// It is called once for each row, and never ahead of time.
    bool has_effects = false;
    /// Otherwise the result is NULL if an argument is.
    bool takes_null = false;
};
void add_node_function(duckdb::ClientContext& context, NodeFunction function);

using NodeRows = std::vector<std::vector<duckdb::Value>>;

/// A table function without arguments. It asks for its rows when a statement begins to read them.
struct NodeTable {
    const char* name;
    std::vector<std::pair<const char*, duckdb::LogicalType>> columns;
    NodeRows (*rows)(contract::Node& node);
};
void add_node_table(duckdb::DatabaseInstance& database, NodeTable table);

/// Advisory locks, notifications, and the sessions of the node.
void add_session_functions(duckdb::DatabaseInstance& database);
/// Roles and their privileges.
void add_role_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
