/// Exposes requests to the session's node as SQL functions. They are rarely called, so they work
/// one value at a time.
#pragma once

#include <functional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "contract/node.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws 0A000 if the session has no node.
contract::Node& node_of(duckdb::ClientContext& context);

/// Converts a string from another process, replacing invalid UTF-8 with U+FFFD.
duckdb::Value valid_text_value(std::string_view text);

using NodeArguments = std::span<const duckdb::Value>;

struct NodeFunction {
    const char* name;
    std::vector<duckdb::vector<duckdb::LogicalType>> forms;
    duckdb::LogicalType result;
    std::function<duckdb::Value(duckdb::ClientContext& context, NodeArguments arguments)> call;
    /// If true, the function is volatile: it is called once per row, and never constant-folded.
    bool has_effects = false;
    /// If false, a NULL argument gives a NULL result.
    bool takes_null = false;
    /// If true, a call for several rows fails. DuckDB evaluates a whole chunk before a LIMIT
    /// applies.
    bool is_for_one_row = false;
};
void add_node_function(duckdb::ClientContext& context, NodeFunction function);

using NodeRows = std::vector<std::vector<duckdb::Value>>;

/// A table function without arguments. It fetches its rows from the node when the scan starts.
struct NodeTable {
    const char* name;
    std::vector<std::pair<const char*, duckdb::LogicalType>> columns;
    NodeRows (*rows)(duckdb::ClientContext& context);
    /// If true, the table is empty for a session that has a log but no node.
    bool needs_node = true;
};
void add_node_table(duckdb::DatabaseInstance& database, NodeTable table);

/// Advisory locks, notifications, and the sessions of the node.
void add_session_functions(duckdb::DatabaseInstance& database);
/// Returns the roles that `pg_roles` lists.
std::vector<contract::Role> listed_roles(duckdb::ClientContext& context);
/// Roles and their privileges.
void add_role_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
