#include "translate/replaced_functions.h"

#include <utility>

#include <duckdb/catalog/catalog_entry/table_function_catalog_entry.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>
#include <duckdb/planner/binder.hpp>

#include "base/assert.h"
#include "duck/statement_walk.h"
#include "translate/chain_limit.h"
#include "translate/expansion_limit.h"

namespace dlog::duck {
namespace {

/// The binder takes one table index for a table and about eight for a SELECT. So this allows
/// several hundred uses of views that have a few CTEs each.
constexpr duckdb::idx_t kTableIndexesMax = 30'000;

struct ReplacedFunction : duckdb::TableFunctionInfo {
    explicit ReplacedFunction(duckdb::table_function_bind_replace_t given) : replace(given) {}
    duckdb::table_function_bind_replace_t replace;
};

/// DuckDB builds the query of `query()` and `query_table()` from a string, so the checks of a
/// statement have not seen it.
void check_given_query(duckdb::ClientContext& context, duckdb::SelectStatement& query) {
    ChainMeter chains;
    StatementWalk walk;
    walk.at_select = [&](duckdb::SelectNode& select) { chains.add_select(select); };
    walk.visit(query);
    ExpansionMeter(&context).add(*query.node);
}

TableTree replace_function(duckdb::ClientContext& context, duckdb::TableFunctionBindInput& input) {
    if (input.binder->GenerateTableIndex() > kTableIndexesMax) reject_chain();
    const std::string& name = input.table_function.name;
    if (name == "query" && !input.inputs.at(0).IsNull())
        check_parser_copies(input.inputs[0].ToString());
    TableTree rows = input.info->Cast<ReplacedFunction>().replace(context, input);
    if (!rows) return nullptr;
    if (name == "query" || name == "query_table")
        check_given_query(context, *rows->Cast<duckdb::SubqueryRef>().subquery);
    return with_ordinality_of(input.ref, std::move(rows));
}

}  // namespace

TableTree with_ordinality_of(const duckdb::TableFunctionRef& function, TableTree rows) {
    if (function.with_ordinality != duckdb::OrdinalityType::WITH_ORDINALITY) return rows;
    const std::string alias = rows->alias;
    return as_table(select_of("SELECT *, row_number() OVER () AS ordinality", std::move(rows)),
                    alias);
}

void wrap_replaced_functions(duckdb::ClientContext& context) {
    const auto wrap = [](duckdb::CatalogEntry& entry) {
        if (entry.type != duckdb::CatalogType::TABLE_FUNCTION_ENTRY) return;
        for (auto& function : entry.Cast<duckdb::TableFunctionCatalogEntry>().functions.functions) {
            if (function.bind_replace == nullptr) continue;
            DLOG_ASSERT(!function.function_info, entry.name);
            function.function_info =
                duckdb::make_shared_ptr<ReplacedFunction>(function.bind_replace);
            function.bind_replace = replace_function;
        }
    };
    duckdb::Catalog::GetSystemCatalog(context)
        .GetSchema(context, DEFAULT_SCHEMA)
        .Scan(context, duckdb::CatalogType::TABLE_FUNCTION_ENTRY, wrap);
}

}  // namespace dlog::duck
