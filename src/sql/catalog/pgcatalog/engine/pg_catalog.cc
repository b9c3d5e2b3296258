#include "pgcatalog/engine/pg_catalog.h"

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <utility>

#include <duckdb/catalog/catalog_entry/duck_schema_entry.hpp>
#include <duckdb/catalog/catalog_entry/view_catalog_entry.hpp>
#include <duckdb/catalog/default/default_generator.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/parsed_data/create_view_info.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "pgcatalog/engine/catalog_functions.h"
#include "pgcatalog/engine/catalog_types.h"
#include "pgcatalog/engine/session_catalog.h"
#include "pgcatalog/facts.h"
#include "tables/plan_copies.h"
#include "translate/allow_list.h"

namespace dlog::duck {
namespace {

using duckdb::LogicalType;
using pgcatalog::Relation;
using pgcatalog::Rows;

constexpr const char* kScan = "dlog_catalog";

/// A relation whose rows come from a table function. Columns missing from its query are NULL.
struct Derived {
    std::string_view name;
    /// The relation is empty if this function is not registered.
    const char* function;
    std::string_view query = {};  ///< if empty, selects all columns of the function
};

constexpr std::string_view kUsers = R"(SELECT rolname AS usename, oid AS usesysid,
    rolcreatedb AS usecreatedb, rolsuper AS usesuper, rolreplication AS userepl,
    rolbypassrls AS usebypassrls, rolpassword AS passwd FROM dlog_roles() WHERE rolcanlogin)";
constexpr std::string_view kTableGrants = R"(SELECT 'dlog' AS grantor, grantee,
    current_database() AS table_catalog, table_schema, table_name, privilege_type,
    'NO' AS is_grantable, CASE privilege_type WHEN 'SELECT' THEN 'YES' ELSE 'NO' END AS with_hierarchy
    FROM dlog_table_grants())";
constexpr std::string_view kColumnGrants = R"(SELECT 'dlog' AS grantor, grantee, table_catalog,
    table_schema, table_name, column_name, privilege_type, 'NO' AS is_grantable
    FROM dlog_table_grants() JOIN information_schema.columns USING (table_schema, table_name)
    WHERE privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'REFERENCES'))";

constexpr std::array<Derived, 23> kDerived = {{
    {"pg_settings", "pg_show_all_settings"},
    {"pg_prepared_statements", "pg_prepared_statement"},
    {"pg_cursors", "pg_cursor"},
    {"pg_stat_activity", "dlog_activity"},
    {"pg_locks", "dlog_locks"},
    {"pg_stat_progress_create_index", "dlog_index_builds", R"(SELECT pid, oid AS datid, datname,
        relid, index_relid, 'CREATE INDEX' AS command, 'building index' AS phase,
        0 AS lockers_total, 0 AS lockers_done, 0 AS current_locker_pid,
        tuples_total AS blocks_total, tuples_done AS blocks_done, tuples_total, tuples_done,
        0 AS partitions_total, 0 AS partitions_done
        FROM dlog_index_builds(), pg_catalog.pg_database WHERE datname = current_database())"},
    {"pg_sequences", "dlog_roles", R"(SELECT * EXCLUDE (name) REPLACE (CASE
        WHEN has_sequence_privilege(name, 'SELECT') THEN pg_sequence_last_value(name)
        END AS last_value) FROM (SELECT *, "pg:quote_ident"(schemaname) || '.' ||
        "pg:quote_ident"(sequencename) AS name FROM dlog_catalog('pg_catalog', 'pg_sequences')))"},
    {"pg_roles", "dlog_roles"},
    {"pg_authid", "dlog_roles", "SELECT * EXCLUDE (rolconfig) FROM dlog_roles()"},
    {"pg_user", "dlog_roles", kUsers},
    {"pg_shadow", "dlog_roles", kUsers},
    {"pg_group", "dlog_roles", R"(SELECT rolname AS groname, oid AS grosysid,
        ARRAY(SELECT member FROM dlog_role_members() WHERE roleid = r.oid) AS grolist
        FROM dlog_roles() r WHERE NOT rolcanlogin)"},
    {"pg_auth_members", "dlog_role_members"},
    {"pg_timezone_names", "pg_timezone_names"},
    {"pg_timezone_abbrevs", "pg_timezone_names", R"(SELECT abbrev,
        "pg:timezone"(abbrev, now()) - "pg:timezone"('UTC', now()) AS utc_offset, is_dst
        FROM (SELECT unnest("pg:zone_abbreviations"(is_dst)) AS abbrev, is_dst
              FROM (VALUES (false), (true)) kinds(is_dst)))"},
    {"enabled_roles", "dlog_roles",
     "SELECT rolname AS role_name FROM dlog_roles() WHERE pg_has_role(oid, 'USAGE')"},
    {"applicable_roles", "dlog_roles", R"(SELECT a.rolname AS grantee, b.rolname AS role_name,
        'NO' AS is_grantable FROM dlog_role_members() JOIN dlog_roles() a ON a.oid = member
        JOIN dlog_roles() b ON b.oid = roleid WHERE pg_has_role(a.oid, 'USAGE'))"},
    {"table_privileges", "dlog_table_grants", kTableGrants},
    {"role_table_grants", "dlog_table_grants", kTableGrants},
    {"column_privileges", "dlog_table_grants", kColumnGrants},
    {"role_column_grants", "dlog_table_grants", kColumnGrants},
    {"column_domain_usage", kScan, R"(SELECT domain_catalog, domain_schema, domain_name,
        table_catalog, table_schema, table_name, column_name FROM information_schema.columns
        WHERE domain_name IS NOT NULL)"},
    {"domain_constraints", kScan, R"(SELECT current_database() AS constraint_catalog,
        nspname AS constraint_schema, conname AS constraint_name,
        current_database() AS domain_catalog, nspname AS domain_schema, typname AS domain_name,
        'NO' AS is_deferrable, 'NO' AS initially_deferred FROM pg_catalog.pg_constraint
        JOIN pg_catalog.pg_type t ON t.oid = contypid
        JOIN pg_catalog.pg_namespace n ON n.oid = typnamespace)"},
}};

/// The views of `information_schema` whose rows are not computed, although DLog has such objects.
constexpr std::string_view kUnsupportedViews[] = {
    "column_column_usage data_type_privileges foreign_data_wrappers foreign_servers "
    "foreign_table_options foreign_tables role_routine_grants role_udt_grants role_usage_grants "
    "routine_column_usage routine_privileges routine_routine_usage routine_table_usage "
    "sql_features sql_implementation_info sql_parts sql_sizing udt_privileges usage_privileges "
    "view_column_usage view_routine_usage"};

const Derived* derived_of(const Relation& table) {
    const auto* const found = std::ranges::find(kDerived, table.name, &Derived::name);
    return found == kDerived.end() ? nullptr : found;
}

// ---- The scan

/// DuckDB column ids for the system columns.
constexpr duckdb::column_t kTableOid = (duckdb::column_t{1} << 63) + 2000;
constexpr duckdb::column_t kXmin = kTableOid + 1;
constexpr duckdb::column_t kXmax = kTableOid + 2;

/// The rows of `pg_get_keywords()`.
const Relation& keywords() {
    static const Relation kKeywords{.name = "keywords",
                                    .schema = pgcatalog::kCatalogSchema,
                                    .kind = pgcatalog::Kind::kView,
                                    .columns = {{"word", {}},
                                                {"catcode", {}},
                                                {"barelabel", {pgcatalog::kBool}},
                                                {"catdesc", {}},
                                                {"baredesc", {}}}};
    return kKeywords;
}

struct Scanned : duckdb::FunctionData {
    explicit Scanned(const Relation& relation) : table(relation) {}
    duckdb::unique_ptr<FunctionData> Copy() const override {
        return duckdb::make_uniq<Scanned>(table);
    }
    bool Equals(const FunctionData& other) const override {
        return &other.Cast<Scanned>().table == &table;
    }

    const Relation& table;
};

struct ScanState : duckdb::GlobalTableFunctionState {
    std::shared_ptr<SessionCatalog> catalog;
    /// The relation's built-in rows, then the rows computed from the session's topics.
    std::array<const Rows*, 2> parts = {};
    duckdb::vector<duckdb::column_t> columns;
    std::size_t part = 0;
    std::size_t next = 0;
};

duckdb::unique_ptr<duckdb::FunctionData> bind_scan(duckdb::ClientContext& /*context*/,
                                                   duckdb::TableFunctionBindInput& input,
                                                   duckdb::vector<LogicalType>& types,
                                                   duckdb::vector<std::string>& names) {
    const std::string name = input.inputs.at(1).ToString();
    const Relation* const table =
        name == keywords().name
            ? &keywords()
            : pgcatalog::find_system_relation(input.inputs.at(0).ToString(), name);
    if (table == nullptr) raise(sqlstate::kUndefinedTable, "the system catalog has no such table");
    for (const pgcatalog::Attribute& column : table->columns) {
        names.push_back(column.name);
        types.push_back(column_type(column.type.oid));
    }
    return duckdb::make_uniq<Scanned>(*table);
}

duckdb::virtual_column_map_t system_columns(duckdb::ClientContext& /*context*/,
                                            duckdb::optional_ptr<duckdb::FunctionData> data) {
    duckdb::virtual_column_map_t columns;
    if (data->Cast<Scanned>().table.kind != pgcatalog::Kind::kTable) return columns;
    columns.emplace(kTableOid, duckdb::TableColumn("tableoid", column_type(pgcatalog::kOid)));
    columns.emplace(kXmin, duckdb::TableColumn("xmin", column_type(pgcatalog::kXid)));
    columns.emplace(kXmax, duckdb::TableColumn("xmax", column_type(pgcatalog::kXid)));
    return columns;
}

duckdb::unique_ptr<duckdb::NodeStatistics> estimate_relation_rows(
    duckdb::ClientContext& context, const duckdb::FunctionData* data) {
    const Relation& table = data->Cast<Scanned>().table;
    return duckdb::make_uniq<duckdb::NodeStatistics>(
        pgcatalog::fixed_rows(table.name).size() + SessionCatalog::of(context)->rows(table).size());
}

duckdb::unique_ptr<duckdb::GlobalTableFunctionState> start_scan(
    duckdb::ClientContext& context, duckdb::TableFunctionInitInput& input) {
    const Relation& table = input.bind_data->Cast<Scanned>().table;
    if (is_listed(kUnsupportedViews, table.name))
        reject("information_schema." + table.name + " is not supported", "Query pg_catalog.");
    auto state = duckdb::make_uniq<ScanState>();
    state->catalog = SessionCatalog::of(context);
    state->parts = {&pgcatalog::fixed_rows(table.name), &state->catalog->rows(table)};
    state->columns = input.column_ids;
    return state;
}

void scan_relation(duckdb::ClientContext& /*context*/, duckdb::TableFunctionInput& input,
                   duckdb::DataChunk& out) {
    const Relation& table = input.bind_data->Cast<Scanned>().table;
    auto& state = input.global_state->Cast<ScanState>();
    for (; state.part < state.parts.size() && state.next == state.parts.at(state.part)->size();
         ++state.part)
        state.next = 0;
    if (state.part == state.parts.size()) return;
    const Rows& rows = *state.parts.at(state.part);
    const std::size_t count = std::min<std::size_t>(rows.size() - state.next, STANDARD_VECTOR_SIZE);
    for (std::size_t i = 0; i < state.columns.size(); ++i) {
        const duckdb::column_t id = state.columns[i];
        if (id >= table.columns.size()) {
            const std::int64_t version = state.part == 0 ? 1 : state.catalog->catalog().version();
            set_cell(out.data[i], 0, id == kTableOid ? table.oid : id == kXmin ? version : 0);
            out.data[i].SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
            continue;
        }
        const pgcatalog::Attribute& column = table.columns[id];
        const Rows::Column values = rows.column(column.name);
        for (std::size_t row = 0; row < count; ++row)
            set_cell(out.data[i], row, values[state.next + row], column.is_required);
    }
    state.next += count;
    out.SetCardinality(count);
}

duckdb::unique_ptr<duckdb::TableRef> call_of_scan(const Relation& table) {
    duckdb::vector<duckdb::unique_ptr<duckdb::ParsedExpression>> arguments;
    for (const std::string& name : {std::string(pgcatalog::schema_name(table.schema)), table.name})
        arguments.push_back(duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(name)));
    auto call = duckdb::make_uniq<duckdb::TableFunctionRef>();
    call->function = duckdb::make_uniq<duckdb::FunctionExpression>(kScan, std::move(arguments));
    return call;
}

// ---- The views

std::string query_of(duckdb::ClientContext& context, const Relation& table) {
    std::string query = "FROM " + call_of_scan(table)->ToString();
    const Derived* const derived = derived_of(table);
    if (derived == nullptr ||
        !duckdb::Catalog::GetEntry(context, SYSTEM_CATALOG, INVALID_SCHEMA,
                                   {duckdb::CatalogType::TABLE_FUNCTION_ENTRY, derived->function},
                                   duckdb::OnEntryNotFound::RETURN_NULL))
        return query;
    return query + " WHERE false UNION ALL BY NAME " +
           (derived->query.empty() ? "FROM " + std::string(derived->function) + "()"
                                   : std::string(derived->query));
}

class Views : public duckdb::DefaultGenerator {
  public:
    explicit Views(duckdb::SchemaCatalogEntry& schema)
        : DefaultGenerator(schema.catalog), schema_(schema) {}

    using DefaultGenerator::CreateDefaultEntry;
    duckdb::unique_ptr<duckdb::CatalogEntry> CreateDefaultEntry(duckdb::ClientContext& context,
                                                                const std::string& name) override {
        const Relation* const table = pgcatalog::find_system_relation(schema_.name, name);
        if (table == nullptr) return nullptr;
        duckdb::CreateViewInfo info(schema_, table->name);
        info.sql = query_of(context, *table);
        info.query = duckdb::CreateViewInfo::ParseSelect(info.sql);
        info.temporary = true;
        info.internal = true;
        return duckdb::make_uniq<duckdb::ViewCatalogEntry>(catalog, schema_, info);
    }

    duckdb::vector<std::string> GetDefaultEntries() override {
        duckdb::vector<std::string> names;
        for (const Relation& table : pgcatalog::system_relations())
            if (pgcatalog::schema_name(table.schema) == schema_.name) names.push_back(table.name);
        return names;
    }

  private:
    duckdb::SchemaCatalogEntry& schema_;
};

}  // namespace

void add_pg_catalog(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kScan, {LogicalType::VARCHAR, LogicalType::VARCHAR},
                                   scan_relation, bind_scan, start_scan);
    function.projection_pushdown = true;
    function.get_virtual_columns = system_columns;
    function.cardinality = estimate_relation_rows;
    add_table_function(database, std::move(function));

    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        for (const char* const name : {"pg_catalog", "information_schema"}) {
            auto& schema = duckdb::Catalog::GetSystemCatalog(context).GetSchema(context, name);
            schema.Cast<duckdb::DuckSchemaEntry>()
                .GetCatalogSet(duckdb::CatalogType::VIEW_ENTRY)
                .SetDefaultGenerator(duckdb::make_uniq<Views>(schema));
        }
        add_catalog_types(context);
        add_catalog_functions(context);
    });
}

duckdb::unique_ptr<duckdb::TableRef> scan_of(const Relation& table) {
    return derived_of(table) == nullptr ? call_of_scan(table) : nullptr;
}

}  // namespace dlog::duck
