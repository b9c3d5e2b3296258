#include "pgcatalog/engine/catalog_functions.h"

#include <string>
#include <string_view>
#include <utility>

#include <duckdb/catalog/catalog_entry/scalar_function_catalog_entry.hpp>
#include <duckdb/parser/parsed_data/create_function_info.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>

#include "duck/errors.h"
#include "duck/vectors.h"
#include "pgcatalog/engine/catalog_types.h"
#include "pgcatalog/engine/session_catalog.h"
#include "pgcatalog/functions.h"
#include "tables/transaction.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::ExpressionState;
using duckdb::LogicalType;
using duckdb::Value;
using duckdb::Vector;

constexpr const char* kSchema = "pg_catalog";

/// These replace DuckDB's functions in the default schema, which is searched first.
constexpr std::string_view kMainMacros[] = {
    "current_user() AS dlog_user()",
    "session_user() AS dlog_user()",
    "current_role() AS dlog_user()",
    "\"user\"() AS dlog_user()",
    "current_catalog() AS current_database()",
    "version() AS 'PostgreSQL 15.0 (DLog), 64-bit'",
    "current_schema() AS dlog_search_path()[1]",
    R"(current_schemas(implicit) AS CASE WHEN implicit AND 'pg_catalog' NOT IN dlog_search_path()
        THEN list_concat(['pg_catalog'], dlog_search_path()) ELSE dlog_search_path() END)",
};

constexpr std::string_view kMacros[] = {
    // `postgres_names` generates calls to these two.
    R"(dlog_any(item, list) AS CASE WHEN list_contains(list, item) THEN true
        WHEN len(list) = 0 OR (item IS NOT NULL AND list_count(list) = len(list)) THEN false END)",
    // PostgreSQL's `name` type is subscripted like a vector of characters.
    "dlog_is_vector(list) AS (typeof(list) IN ('int2vector', 'oidvector', 'VARCHAR'))::INTEGER",
    // Formats a row number as a `ctid`: (page, index in the page).
    R"(dlog_row_place(n) AS CASE
        WHEN n >= 0 THEN '(' || (n >> 15) || ',' || ((n & 32767) + 1) || ')'
        ELSE error('a row has no ctid before its transaction commits') END)",
    // Functions on arrays and types
    R"(_pg_expandarray(list) AS
        unnest(list_transform(list, lambda x, n: {'x': x, 'n': n::INTEGER})))",
    R"(_pg_expandarray(list) AS TABLE SELECT unnest(list) AS x,
        unnest(range(1, len(list) + 1))::INTEGER AS n)",
    "_pg_truetypid(attribute, type) AS struct_extract(attribute, 'atttypid')",
    "_pg_truetypmod(attribute, type) AS struct_extract(attribute, 'atttypmod')",
    R"(pg_options_to_table(options) AS TABLE SELECT split_part(o, '=', 1) AS option_name,
        o[strpos(o, '=') + 1:] AS option_value FROM unnest(options::VARCHAR[]) AS each(o))",
    "pg_get_keywords() AS TABLE FROM dlog_catalog('pg_catalog', 'keywords')",
    // The catalog has no ACL arrays. information_schema.table_privileges shows the privileges.
    "acldefault(kind, owner) AS NULL::VARCHAR[]",
    R"(aclexplode(list) AS unnest([]::STRUCT(grantor INTEGER, grantee INTEGER,
        privilege_type VARCHAR, is_grantable BOOLEAN)[]))",
    R"(aclexplode(list) AS TABLE SELECT 0 AS grantor, 0 AS grantee, '' AS privilege_type,
        false AS is_grantable WHERE false)",
    // DLog has none of these objects. PostgreSQL returns the same for a nonexistent one.
    "pg_get_partkeydef(relation) AS NULL::VARCHAR",
    "pg_get_partition_constraintdef(relation) AS NULL::VARCHAR",
    "pg_partition_root(relation) AS NULL::regclass",
    "pg_partition_ancestors(relation) AS unnest([]::regclass[])",
    "pg_partition_ancestors(relation) AS TABLE SELECT NULL::regclass AS relid WHERE false",
    R"(pg_partition_tree(relation) AS TABLE SELECT NULL::regclass AS relid,
        NULL::regclass AS parentrelid, false AS isleaf, 0 AS level WHERE false)",
    "pg_get_triggerdef(trigger) AS NULL::VARCHAR, (trigger, pretty) AS NULL::VARCHAR",
    "pg_get_statisticsobjdef(object) AS NULL::VARCHAR",
    "pg_get_statisticsobjdef_columns(object) AS NULL::VARCHAR",
    "pg_statistics_obj_is_visible(object) AS NULL::BOOLEAN",
    "pg_relation_is_publishable(relation) AS false",
    "pg_available_extensions() AS TABLE FROM pg_available_extensions",
    "pg_available_extension_versions() AS TABLE FROM pg_available_extension_versions",
    // The SQL engine does not know the disk usage of topics.
    "pg_relation_size(relation) AS NULL::BIGINT, (relation, fork) AS NULL::BIGINT",
    "pg_table_size(relation) AS NULL::BIGINT",
    "pg_indexes_size(relation) AS NULL::BIGINT",
    "pg_total_relation_size(relation) AS NULL::BIGINT",
    "pg_database_size(database) AS NULL::BIGINT",
    "pg_tablespace_size(tablespace) AS NULL::BIGINT",
    "pg_relation_filepath(relation) AS NULL::VARCHAR",
    "pg_stat_get_numscans(relation) AS NULL::BIGINT",
    "pg_stat_get_live_tuples(relation) AS NULL::BIGINT",
    // From the uuid-ossp extension.
    "uuid_generate_v4() AS gen_random_uuid()",
    // Functions that describe the database
    "pg_tablespace_location(tablespace) AS ''",
    "txid_current() AS current_transaction_id()::BIGINT",
    "pg_is_in_recovery() AS false",
    "pg_is_wal_replay_paused() AS false",
    "pg_encoding_to_char(encoding) AS CASE encoding WHEN 6 THEN 'UTF8' ELSE '' END",
    "pg_char_to_encoding(name) AS CASE WHEN upper(name) IN ('UTF8', 'UTF-8') THEN 6 ELSE -1 END",
    "pg_encoding_max_length(encoding) AS CASE encoding WHEN 6 THEN 4 END",
    "getdatabaseencoding() AS 'UTF8'",
    "pg_client_encoding() AS 'UTF8'",
};

void put(duckdb::ClientContext& context, duckdb::CreateFunctionInfo& info, const char* schema) {
    auto& catalog = duckdb::Catalog::GetSystemCatalog(context);
    info.catalog = SYSTEM_CATALOG;
    info.schema = schema;
    info.internal = true;
    // DuckDB replaces a function only by one of the same kind.
    if (const auto old =
            catalog.GetSchema(context, schema)
                .GetEntry(catalog.GetCatalogTransaction(context), info.type, info.name)) {
        duckdb::DropInfo drop;
        drop.type = old->type;
        drop.catalog = SYSTEM_CATALOG;
        drop.schema = schema;
        drop.name = info.name;
        drop.allow_drop_internal = true;
        catalog.DropEntry(context, drop);
    }
    catalog.CreateFunction(context, info);
}

void add_macro(duckdb::ClientContext& context, std::string_view definition, const char* schema) {
    duckdb::Parser parser;
    parser.ParseQuery("CREATE MACRO " + std::string(definition));
    put(context,
        parser.statements.at(0)
            ->Cast<duckdb::CreateStatement>()
            .info->Cast<duckdb::CreateFunctionInfo>(),
        schema);
}

/// Registers a function without arguments whose value depends on the session.
void add_session_value(duckdb::ClientContext& context, const char* name, const LogicalType& type,
                       Value (*value_of)(duckdb::ClientContext&)) {
    duckdb::ScalarFunction function(name, {}, type,
                                    [value_of](DataChunk&, ExpressionState& state, Vector& result) {
                                        result.Reference(value_of(state.GetContext()));
                                    });
    function.SetStability(duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY);
    duckdb::CreateScalarFunctionInfo info(std::move(function));
    put(context, info, DEFAULT_SCHEMA);
}

Value user_of(duckdb::ClientContext& context) {
    const auto session = SessionState::of(context);
    return {session ? session->user : std::string()};
}

Value path_of(duckdb::ClientContext& context) {
    const auto schemas = search_path_of(context);
    return Value::LIST(LogicalType::VARCHAR, duckdb::vector<Value>(schemas.begin(), schemas.end()));
}

// ---- Functions implemented by the `pgcatalog` module

LogicalType type_of_letter(char letter) {
    if (letter == 'r') return object_type(pgcatalog::ObjectKind::kRelation);
    if (letter == 'v') return column_type(pgcatalog::kOidVector);
    return letter == 't'   ? LogicalType::VARCHAR
           : letter == 'b' ? LogicalType::BOOLEAN
                           : LogicalType::BIGINT;
}

pgcatalog::Cell cell_of(const Value& value) {
    if (value.IsNull()) return {};
    if (value.type().id() == duckdb::LogicalTypeId::VARCHAR) return duckdb::StringValue::Get(value);
    if (value.type().id() != duckdb::LogicalTypeId::LIST) return value.GetValue<std::int64_t>();
    pgcatalog::Numbers numbers;
    for (const Value& item : duckdb::ListValue::GetChildren(value))
        numbers.push_back(cell_of(item).number());
    return numbers;
}

void call(const pgcatalog::Function& function, DataChunk& input, ExpressionState& state,
          Vector& result) {
    const auto catalog = SessionCatalog::newest(state.GetContext());
    const pgcatalog::Viewer viewer = viewer_of(state.GetContext(), *catalog);
    std::vector<pgcatalog::Cell> arguments(input.ColumnCount());
    fill(input, result, [&](std::size_t row) {
        for (std::size_t i = 0; i < arguments.size(); ++i)
            arguments[i] = cell_of(input.GetValue(i, row));
        if (!arguments.empty() && arguments[0].is_null()) return false;
        set_cell(result, row, value_or_raise(function.call(viewer, arguments)));
        return true;
    });
}

void add_catalog_function(duckdb::ClientContext& context, const pgcatalog::Function& function) {
    duckdb::ScalarFunctionSet forms{std::string(function.name)};
    for (const std::string_view letters : pgcatalog::parts_of(function.forms, ' ')) {
        duckdb::vector<LogicalType> arguments;
        for (const char letter : letters) arguments.push_back(type_of_letter(letter));
        duckdb::ScalarFunction form(
            arguments,
            function.result == 'n' ? LogicalType::INTEGER : type_of_letter(function.result),
            [&function](DataChunk& input, ExpressionState& state, Vector& result) {
                call(function, input, state, result);
            });
        form.SetStability(duckdb::FunctionStability::CONSISTENT_WITHIN_QUERY);
        form.SetNullHandling(duckdb::FunctionNullHandling::SPECIAL_HANDLING);
        form.SetFallible();
        forms.AddFunction(std::move(form));
    }
    duckdb::CreateScalarFunctionInfo info(std::move(forms));
    put(context, info, kSchema);
}

/// Tools use `age(xmin)` to find recently changed rows. It returns 0, so all rows look new.
void add_age_of_transactions(duckdb::ClientContext& context) {
    auto age = duckdb::Catalog::GetSystemCatalog(context).GetEntry(
        context, DEFAULT_SCHEMA, {duckdb::CatalogType::SCALAR_FUNCTION_ENTRY, "age"},
        duckdb::OnEntryNotFound::RETURN_NULL);
    if (!age || age->type != duckdb::CatalogType::SCALAR_FUNCTION_ENTRY) return;
    duckdb::ScalarFunction function("age", {LogicalType::BIGINT}, LogicalType::INTEGER,
                                    [](DataChunk& input, ExpressionState&, Vector& result) {
                                        duckdb::UnaryExecutor::Execute<std::int64_t, std::int32_t>(
                                            input.data[0], result, input.size(),
                                            [](std::int64_t) { return 0; });
                                    });
    function.catalog_name = SYSTEM_CATALOG;
    function.schema_name = DEFAULT_SCHEMA;
    age->Cast<duckdb::ScalarFunctionCatalogEntry>().functions.AddFunction(std::move(function));
}

}  // namespace

void add_catalog_functions(duckdb::ClientContext& context) {
    add_session_value(context, "dlog_user", LogicalType::VARCHAR, user_of);
    add_session_value(context, "dlog_search_path", LogicalType::LIST(LogicalType::VARCHAR),
                      path_of);
    add_session_value(context, "current_database", LogicalType::VARCHAR,
                      [](duckdb::ClientContext& session) {
                          const std::string name = database_of(session);
                          return Value(name.empty() ? std::string(pgcatalog::kDatabase) : name);
                      });
    add_age_of_transactions(context);
    for (const std::string_view macro : kMainMacros) add_macro(context, macro, DEFAULT_SCHEMA);
    for (const std::string_view macro : kMacros) add_macro(context, macro, kSchema);
    for (const pgcatalog::Function& function : pgcatalog::functions())
        add_catalog_function(context, function);
    for (const std::string_view name : pgcatalog::kObjectTypes) {
        const std::string type(name);
        add_macro(context, "to_" + type + "(name) AS TRY_CAST(name::VARCHAR AS " + type + ')',
                  kSchema);
    }
}

}  // namespace dlog::duck
