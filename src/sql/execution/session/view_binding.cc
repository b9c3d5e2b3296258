#include "session/view_binding.h"

#include <utility>

#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "duck/types/literals.h"
#include "pgtypes/time_input.h"
#include "session/postgres_names.h"
#include "session/windows.h"
#include "tables/authors.h"
#include "tables/plan_copies.h"
#include "tables/stored_view.h"
#include "tables/table_expressions.h"
#include "translate/dependencies.h"
#include "translate/operand_types.h"

#include <duckdb/parser/tableref/subqueryref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

namespace dlog::duck {
namespace {

/// Qualifies table names, because DuckDB would prefer the reader's temporary table to the topic
/// that a view names.
void pass_temporary_tables(duckdb::ClientContext& context, duckdb::SelectStatement& view) {
    StatementWalk walk;
    walk.at_table = [&](const StatementWalk::TablePtr& from) {
        if (from->type != duckdb::TableReferenceType::BASE_TABLE) return;
        auto& table = from->Cast<duckdb::BaseTableRef>();
        if (!table.schema_name.empty() || walk.is_cte_reference(table)) return;
        const duckdb::EntryLookupInfo lookup(duckdb::CatalogType::TABLE_ENTRY, table.table_name);
        if (duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                .GetEntry(context, DEFAULT_SCHEMA, lookup, duckdb::OnEntryNotFound::RETURN_NULL))
            table.schema_name = "public";
    };
    walk.visit(view);
}

/// Only the binder knows whether a literal such as 'now' is a time, so a view with one is bound
/// twice. The views that it reads are not, which would take exponential time.
void check_time_literals(duckdb::Binder& binder, duckdb::SelectStatement& view) {
    thread_local bool is_checking = false;
    bool has_word = false;
    StatementWalk walk;
    walk.at_expression = [&](const ExpressionTree& part) {
        has_word |= part->GetExpressionClass() == duckdb::ExpressionClass::CONSTANT &&
                    pgtypes::is_relative_time(part->ToString());
    };
    walk.visit(view);
    if (!has_word || is_checking) return;
    is_checking = true;
    try {
        reject_relative_times(
            *duckdb::Binder::CreateBinder(binder.context, &binder)->Bind(*view.Copy()).plan);
    } catch (...) {
        is_checking = false;
        throw;
    }
    is_checking = false;
}

TableTree bind_stored_view(duckdb::ClientContext& context, duckdb::TableFunctionBindInput& input) {
    const auto& attached = input.ref.external_dependency;
    if (!attached) raise(sqlstate::kUndefinedFunction, "function dlog_view() does not exist");
    const auto& view = attached->GetDependency(kViewFunction)->Cast<ParsedView>();
    forbid_side_effects(*input.binder, "the view \"" + view.name + '"');
    limit_to_authors(*input.binder, view.name, view.authors);
    auto query =
        duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::SelectStatement>(view.query->Copy());
    check_tables_named(*query);
    resolve_names(context, *query, SqlOrigin::kStored);
    pass_temporary_tables(context, *query);
    view.sql.translate(*query);
    infer_literal_types(*query);
    expand_windows(context, *query);
    check_time_literals(*input.binder, *query);
    return duckdb::make_uniq<duckdb::SubqueryRef>(std::move(query), view.name);
}

}  // namespace

duckdb::unique_ptr<duckdb::SelectStatement> translated_query(duckdb::ClientContext& context,
                                                             const contract::Topic& view) {
    ParsedView parsed(view);
    resolve_names(context, *parsed.query, SqlOrigin::kStored);
    parsed.sql.translate(*parsed.query);
    infer_literal_types(*parsed.query);
    return std::move(parsed.query);
}

void add_view_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kViewFunction, {}, nullptr, nullptr);
    function.bind_replace = bind_stored_view;
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck
