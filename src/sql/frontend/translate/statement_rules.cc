#include "translate/statement_rules.h"

#include <algorithm>
#include <array>

#include <duckdb/catalog/catalog_entry/type_catalog_entry.hpp>
#include <duckdb/parser/statement/alter_statement.hpp>
#include <duckdb/parser/statement/multi_statement.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/types/numeric.h"
#include "duck/types/postgres_types.h"
#include "translate/allow_list.h"
#include "translate/postgres_sql.h"

namespace dlog::duck {
namespace {

using duckdb::AlterType;
using duckdb::CatalogType;
using duckdb::StatementType;
using duckdb::StringUtil;

void check_setting(duckdb::SetStatement& set) {
    if (set.scope == duckdb::SetScope::VARIABLE) return;
    if (set.scope == duckdb::SetScope::GLOBAL) forbid("SET GLOBAL");
    if (!is_listed(kSettings, StringUtil::Lower(set.name)))
        raise(sqlstate::kUndefinedObject,
              "unrecognized configuration parameter \"" + set.name + '"');
    set.scope = duckdb::SetScope::SESSION;
}

/// CREATE and DROP.
void check_entry(CatalogType type, const char* verb) {
    switch (type) {
        case CatalogType::TABLE_ENTRY:
        case CatalogType::SCHEMA_ENTRY:
        case CatalogType::VIEW_ENTRY:
        case CatalogType::INDEX_ENTRY:
        case CatalogType::TYPE_ENTRY:
        case CatalogType::MACRO_ENTRY:
        case CatalogType::TABLE_MACRO_ENTRY:
        case CatalogType::PREPARED_STATEMENT:
            return;
        default:
            forbid(std::string(verb) + StringUtil::Upper(duckdb::CatalogTypeToString(type)));
    }
}

void check_altered(const duckdb::AlterInfo& info) {
    switch (info.type) {
        case AlterType::ALTER_TABLE:
        case AlterType::ALTER_VIEW:
        case AlterType::ALTER_SEQUENCE:
            return;
        case AlterType::SET_COMMENT:
        case AlterType::SET_COLUMN_COMMENT:
            reject("COMMENT ON is supported only as a standalone statement");
        case AlterType::ALTER_DATABASE:
            forbid("ALTER DATABASE");
        case AlterType::CHANGE_OWNERSHIP:
        case AlterType::ALTER_SCALAR_FUNCTION:
        case AlterType::ALTER_TABLE_FUNCTION:
        case AlterType::INVALID:
            break;
    }
    forbid("this form of ALTER");
}

/// EXPLAIN ANALYZE runs the statement, and only `TransactionBlock` may begin or end a transaction.
void check_explained(duckdb::SQLStatement& statement) {
    if (statement.type == StatementType::TRANSACTION_STATEMENT)
        reject("BEGIN, COMMIT and ROLLBACK cannot be explained");
    check_kind(statement);
}

/// DuckDB expands some statements into several.
[[noreturn]] void reject_several(const duckdb::MultiStatement& statement) {
    const bool is_alter = std::ranges::any_of(statement.statements, [](const auto& each) {
        return each->type == StatementType::ALTER_STATEMENT;
    });
    if (is_alter)
        reject("an added column cannot have a default that differs between rows",
               "Add the column without DEFAULT, then UPDATE the rows.");
    reject("PIVOT requires an explicit IN list of values",
           "PIVOT t ON column IN ('a', 'b') USING sum(x)");
}

bool is_allowed(const duckdb::CatalogEntry& function) {
    switch (function.type) {
        case CatalogType::TABLE_FUNCTION_ENTRY:
        case CatalogType::TABLE_MACRO_ENTRY:
            return is_listed(kTableFunctions, function.name);
        case CatalogType::PRAGMA_FUNCTION_ENTRY:
            return is_listed(kPragmas, function.name);
        default:
            return is_listed(kFunctions, function.name) ||
                   function.name.starts_with(kCollationPrefix);
    }
}

}  // namespace

/// The switch has no default, so the compiler reports statement types that a new DuckDB adds.
void check_kind(duckdb::SQLStatement& statement) {
    switch (statement.type) {
        case StatementType::SELECT_STATEMENT:
        case StatementType::INSERT_STATEMENT:
        case StatementType::UPDATE_STATEMENT:
        case StatementType::DELETE_STATEMENT:
        case StatementType::MERGE_INTO_STATEMENT:
        case StatementType::TRANSACTION_STATEMENT:
        case StatementType::EXECUTE_STATEMENT:
        case StatementType::CALL_STATEMENT:
            return;
        case StatementType::CREATE_STATEMENT:
            return check_entry(statement.Cast<duckdb::CreateStatement>().info->type, "CREATE ");
        case StatementType::DROP_STATEMENT:
            return check_entry(statement.Cast<duckdb::DropStatement>().info->type, "DROP ");
        case StatementType::ALTER_STATEMENT:
            return check_altered(*statement.Cast<duckdb::AlterStatement>().info);
        case StatementType::SET_STATEMENT:
            return check_setting(statement.Cast<duckdb::SetStatement>());
        case StatementType::PRAGMA_STATEMENT:
            if (const auto& name = statement.Cast<duckdb::PragmaStatement>().info->name;
                !is_listed(kPragmas, StringUtil::Lower(name)))
                forbid("PRAGMA " + name);
            return;
        case StatementType::EXPLAIN_STATEMENT:
            return check_explained(*statement.Cast<duckdb::ExplainStatement>().stmt);
        case StatementType::PREPARE_STATEMENT:
            return check_kind(*statement.Cast<duckdb::PrepareStatement>().statement);
        case StatementType::MULTI_STATEMENT:
            reject_several(statement.Cast<duckdb::MultiStatement>());
        case StatementType::COPY_STATEMENT:
            forbid("COPY with a server-side file",
                   "Use COPY ... TO STDOUT or COPY ... FROM STDIN to transfer rows through the "
                   "client, or name a URL such as 's3://bucket/key.parquet'.");
        case StatementType::ANALYZE_STATEMENT:
        case StatementType::ATTACH_STATEMENT:
        case StatementType::COPY_DATABASE_STATEMENT:
        case StatementType::CREATE_FUNC_STATEMENT:
        case StatementType::DETACH_STATEMENT:
        case StatementType::EXPORT_STATEMENT:
        case StatementType::EXTENSION_STATEMENT:
        case StatementType::INVALID_STATEMENT:
        case StatementType::LOAD_STATEMENT:
        case StatementType::LOGICAL_PLAN_STATEMENT:
        case StatementType::RELATION_STATEMENT:
        case StatementType::UPDATE_EXTENSIONS_STATEMENT:
        case StatementType::VACUUM_STATEMENT:
        case StatementType::VARIABLE_SET_STATEMENT:
            break;
    }
    forbid(duckdb::StatementTypeToString(statement.type));
}

void define_types(duckdb::ClientContext& context, const std::string& catalog) {
    context.RunFunctionInTransaction([&] {
        define_numeric(context, catalog);
        allow_time_precisions(context, catalog);
        duckdb::Catalog::GetEntry<duckdb::TypeCatalogEntry>(context, catalog, DEFAULT_SCHEMA,
                                                            "variant")
            .bind_function = [](duckdb::BindLogicalTypeInput&) -> duckdb::LogicalType {
            reject("type VARIANT is not supported", "Use JSON, which can hold any value.");
        };
    });
}

void drop_denied_functions(duckdb::DatabaseInstance& database) {
    duckdb::DBConfig::GetConfig(database).replacement_scans.clear();
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        auto& catalog = duckdb::Catalog::GetSystemCatalog(context);
        std::vector<duckdb::DropInfo> others;
        const auto judge = [&](const duckdb::CatalogEntry& function) {
            if (is_allowed(function)) return;
            auto& drop = others.emplace_back();
            drop.type = function.type;
            drop.catalog = SYSTEM_CATALOG;
            drop.schema = function.ParentSchema().name;
            drop.name = function.name;
            drop.allow_drop_internal = true;
        };
        // Scalar functions, aggregates and macros share one catalog set.
        for (auto& schema : catalog.GetSchemas(context))
            for (const auto type :
                 {CatalogType::SCALAR_FUNCTION_ENTRY, CatalogType::TABLE_FUNCTION_ENTRY,
                  CatalogType::PRAGMA_FUNCTION_ENTRY})
                schema.get().Scan(context, type, judge);
        for (duckdb::DropInfo& drop : others) catalog.DropEntry(context, drop);
    });
}

bool is_builtin_entry(duckdb::ClientContext& context, CatalogType type, const std::string& name) {
    const bool is_macro =
        type == CatalogType::MACRO_ENTRY || type == CatalogType::TABLE_MACRO_ENTRY;
    if (is_macro && is_postgres_function(StringUtil::Lower(name))) return true;
    auto& system = duckdb::Catalog::GetSystemCatalog(context);
    const duckdb::EntryLookupInfo lookup(type, name);
    return std::ranges::any_of(std::array{DEFAULT_SCHEMA, "pg_catalog"}, [&](const char* schema) {
        return static_cast<bool>(
            system.GetEntry(context, schema, lookup, duckdb::OnEntryNotFound::RETURN_NULL));
    });
}

}  // namespace dlog::duck
