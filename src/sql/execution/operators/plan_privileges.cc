#include "operators/plan_privileges.h"

#include <algorithm>
#include <array>

#include <duckdb/catalog/catalog_search_path.hpp>
#include <duckdb/parser/parsed_data/create_type_info.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/parser/qualified_name.hpp>
#include <duckdb/planner/operator/logical_create.hpp>
#include <duckdb/planner/operator/logical_insert.hpp>
#include <duckdb/planner/operator/logical_merge_into.hpp>
#include <duckdb/planner/operator/logical_set.hpp>
#include <duckdb/planner/operator/logical_update.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/plan_expressions.h"
#include "tables/catalog.h"
#include "tables/table.h"
#include "tables/table_expressions.h"
#include "translate/statement_rules.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogType;
using duckdb::StringUtil;

/// The databases that statements may read. They may modify only the log and temporary objects.
constexpr std::array kDatabases = {LogCatalog::kDatabase, TEMP_CATALOG, SYSTEM_CATALOG};
/// The schema names that may qualify a table name.
constexpr std::array kKnownSchemas = {DEFAULT_SCHEMA, "public", "pg_catalog", "information_schema",
                                      LogCatalog::kRecordsSchema};
/// The names by which a search path can refer to the log's schema.
constexpr std::array kPaths = {"main", "public", "dlog", "dlog.main", "dlog.public"};

/// Read-only operators, and write operators that `check_databases` and `check_kind` restrict.
constexpr std::array kAllowedOperators = {
    Operator::LOGICAL_AGGREGATE_AND_GROUP_BY,
    Operator::LOGICAL_ANY_JOIN,
    Operator::LOGICAL_ASOF_JOIN,
    Operator::LOGICAL_CHUNK_GET,
    Operator::LOGICAL_COMPARISON_JOIN,
    Operator::LOGICAL_CROSS_PRODUCT,
    Operator::LOGICAL_CTE_REF,
    Operator::LOGICAL_DELIM_GET,
    Operator::LOGICAL_DELIM_JOIN,
    Operator::LOGICAL_DEPENDENT_JOIN,
    Operator::LOGICAL_DISTINCT,
    Operator::LOGICAL_DUMMY_SCAN,
    Operator::LOGICAL_EMPTY_RESULT,
    Operator::LOGICAL_EXCEPT,
    Operator::LOGICAL_EXPRESSION_GET,
    Operator::LOGICAL_FILTER,
    Operator::LOGICAL_INTERSECT,
    Operator::LOGICAL_JOIN,
    Operator::LOGICAL_LIMIT,
    Operator::LOGICAL_MATERIALIZED_CTE,
    Operator::LOGICAL_ORDER_BY,
    Operator::LOGICAL_PIVOT,
    Operator::LOGICAL_POSITIONAL_JOIN,
    Operator::LOGICAL_PROJECTION,
    Operator::LOGICAL_RECURSIVE_CTE,
    Operator::LOGICAL_SAMPLE,
    Operator::LOGICAL_TOP_N,
    Operator::LOGICAL_UNION,
    Operator::LOGICAL_UNNEST,
    Operator::LOGICAL_WINDOW,
    // Writes and DDL
    Operator::LOGICAL_ALTER,
    Operator::LOGICAL_CREATE_INDEX,
    Operator::LOGICAL_CREATE_SCHEMA,
    Operator::LOGICAL_DELETE,
    Operator::LOGICAL_DROP,
    // Utility statements
    Operator::LOGICAL_EXPLAIN,
    Operator::LOGICAL_PRAGMA,
    Operator::LOGICAL_PREPARE,
    Operator::LOGICAL_RESET,
    Operator::LOGICAL_TRANSACTION,
};

template <class Names>
bool is_name_among(const Names& names, const std::string& name) {
    return std::ranges::any_of(names,
                               [&](const char* each) { return StringUtil::CIEquals(each, name); });
}

void check_database(const std::string& name) {
    if (!is_name_among(kDatabases, name))
        raise(sqlstate::kInvalidCatalogName, "database \"" + name + "\" does not exist");
}

void check_databases(const duckdb::StatementProperties& properties) {
    for (const auto& [name, identity] : properties.read_databases) check_database(name);
    for (const auto& [name, change] : properties.modified_databases) {
        check_database(name);
        if (StringUtil::CIEquals(name, SYSTEM_CATALOG)) forbid("modifying the system catalog");
    }
}

/// Some functions take a table name as a string, which `StatementProperties` does not record.
void check_named_table(const duckdb::LogicalGet& get) {
    const std::string& function = get.function.name;
    if ((function != "pragma_show" && function != "pragma_table_info") || get.parameters.empty())
        return;
    const auto table = duckdb::QualifiedName::Parse(get.parameters[0].ToString());
    for (const std::string& place : {table.catalog, table.schema})
        if (!place.empty() && !is_name_among(kKnownSchemas, place)) check_database(place);
}

/// The engine resolves the log's tables through the search path, so it must name their schema.
void check_search_path(const duckdb::LogicalSet& set) {
    const bool is_path = set.scope != duckdb::SetScope::VARIABLE &&
                         is_name_among(std::array{"search_path", "schema"}, set.name);
    if (!is_path) return;
    for (const auto& place : duckdb::CatalogSearchEntry::ParseList(set.value.ToString()))
        if (!is_name_among(kPaths, place.ToString()))
            raise(sqlstate::kInvalidSchemaName,
                  "search_path cannot be \"" + place.ToString() + "\" in this session",
                  "Qualify the names, or connect with the PostgreSQL protocol.");
}

/// DuckDB resolves a session's objects before built-in ones. Reusing a built-in name is rejected,
/// so that SQL generated by the engine means the same in every session.
void check_new_name(duckdb::ClientContext& context, const duckdb::CreateInfo& info) {
    const auto check = [&](const std::string& name, const char* sqlstate) {
        if (is_builtin_entry(context, info.type, name))
            raise(sqlstate, "a built-in object named \"" + name + "\" already exists",
                  "Choose another name.");
    };
    switch (info.type) {
        case CatalogType::TABLE_ENTRY:
            return check(info.Cast<duckdb::CreateTableInfo>().table, sqlstate::kDuplicateTable);
        case CatalogType::VIEW_ENTRY:
            return check(info.Cast<duckdb::CreateViewInfo>().view_name, sqlstate::kDuplicateTable);
        case CatalogType::TYPE_ENTRY:
            return check(info.Cast<duckdb::CreateTypeInfo>().name, sqlstate::kDuplicateObject);
        case CatalogType::MACRO_ENTRY:
        case CatalogType::TABLE_MACRO_ENTRY:
            return check(info.Cast<duckdb::CreateFunctionInfo>().name,
                         sqlstate::kDuplicateFunction);
        default:
            return;
    }
}

void check_defaults(duckdb::ClientContext& context, duckdb::TableCatalogEntry& table) {
    if (table.ParentCatalog().GetName() != LogCatalog::kDatabase) return;
    const contract::TopicPtr& topic = table.Cast<LogTable>().topic();
    for (const contract::Field& column : topic->fields) check_default(context, topic, column);
}

/// Checks one operator, and throws if it is not on the allowlist.
void check_operator(duckdb::ClientContext& context, const duckdb::LogicalOperator& plan) {
    switch (plan.type) {
        case Operator::LOGICAL_GET:
            return check_named_table(plan.Cast<duckdb::LogicalGet>());
        case Operator::LOGICAL_INSERT:
            return check_defaults(context, plan.Cast<duckdb::LogicalInsert>().table);
        case Operator::LOGICAL_UPDATE:
            return check_defaults(context, plan.Cast<duckdb::LogicalUpdate>().table);
        case Operator::LOGICAL_MERGE_INTO:
            return check_defaults(context, plan.Cast<duckdb::LogicalMergeInto>().table);
        case Operator::LOGICAL_SET:
            return check_search_path(plan.Cast<duckdb::LogicalSet>());
        case Operator::LOGICAL_CREATE_TABLE:
            return check_new_name(context, plan.Cast<duckdb::LogicalCreateTable>().info->Base());
        case Operator::LOGICAL_CREATE_VIEW:
        case Operator::LOGICAL_CREATE_MACRO:
        case Operator::LOGICAL_CREATE_TYPE:
            return check_new_name(context, *plan.Cast<duckdb::LogicalCreate>().info);
        default:
            if (std::ranges::find(kAllowedOperators, plan.type) == kAllowedOperators.end())
                forbid(duckdb::LogicalOperatorToString(plan.type));
    }
}

void check_operators(duckdb::ClientContext& context, const duckdb::LogicalOperator& plan) {
    check_operator(context, plan);
    for (const auto& child : plan.children) check_operators(context, *child);
}

}  // namespace

void check_plan(duckdb::PlannerExtensionInput& input, const duckdb::BoundStatement& statement) {
    // The plan of an EXECUTE was checked when it was bound, and now contains the engine's own
    // scans.
    if (!statement.plan || statement.plan->type == Operator::LOGICAL_EXECUTE) return;
    check_databases(input.binder.GetStatementProperties());
    check_operators(input.context, *statement.plan);
}

}  // namespace dlog::duck
