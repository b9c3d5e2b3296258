#include "tables/stored_view.h"

#include <string>
#include <utility>

#include <duckdb/main/external_dependencies.hpp>
#include <duckdb/parser/tableref/subqueryref.hpp>
#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "tables/authors.h"
#include "translate/column_names.h"
#include "translate/dependencies.h"
#include "duck/errors.h"
#include "translate/operand_types.h"
#include "tables/plan_copies.h"
#include "session/postgres_names.h"
#include "translate/postgres_sql.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "tables/table_expressions.h"
#include "session/windows.h"

namespace dlog::duck {
namespace {

using duckdb::CatalogType;
using duckdb::ClientContext;

constexpr const char* kViewFunction = "dlog_view";

/// A view means the same to all its readers: it divides as PostgreSQL does, and its columns have
/// PostgreSQL's names. Throws unless the text is one SELECT.
duckdb::unique_ptr<duckdb::SelectStatement> parse_view(const std::string& text) {
    duckdb::ParserOptions options;
    options.integer_division = true;
    duckdb::Parser parser(options);
    parse_with_free_words(parser, text);
    if (parser.statements.size() != 1 ||
        parser.statements[0]->type != duckdb::StatementType::SELECT_STATEMENT)
        refuse("a view is one SELECT");
    auto view = duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::SelectStatement>(
        std::move(parser.statements[0]));
    if (view->node->type != duckdb::QueryNodeType::SELECT_NODE) return view;
    for (const auto& output : view->node->Cast<duckdb::SelectNode>().select_list)
        if (!output->HasAlias() &&
            output->GetExpressionClass() == duckdb::ExpressionClass::FUNCTION)
            output->SetAlias(column_name(*output));
    return view;
}

/// DuckDB would find the reader's temporary table before the topic that a view names.
void pass_temporary_tables(ClientContext& context, duckdb::SelectStatement& view) {
    StatementWalk walk;
    walk.at_table = [&](const StatementWalk::TablePtr& from) {
        if (from->type != duckdb::TableReferenceType::BASE_TABLE) return;
        auto& table = from->Cast<duckdb::BaseTableRef>();
        if (!table.schema_name.empty() || walk.is_of_with(table)) return;
        const duckdb::EntryLookupInfo lookup(CatalogType::TABLE_ENTRY, table.table_name);
        if (duckdb::Catalog::GetCatalog(context, TEMP_CATALOG)
                .GetEntry(context, DEFAULT_SCHEMA, lookup, duckdb::OnEntryNotFound::RETURN_NULL))
            table.schema_name = "public";
    };
    walk.visit(view);
}

struct ParsedView : duckdb::DependencyItem {
    explicit ParsedView(const contract::Topic& view)
        : name(view.name),
          authors(schema::AuthorList(view.authors).of(view.view)),
          sql(view.view),
          query(parse_view(sql.for_parser())) {}

    std::string name;
    schema::Authors authors;
    PostgresSql sql;
    duckdb::unique_ptr<duckdb::SelectStatement> query;
};

TableTree bind_stored_view(ClientContext& context, duckdb::TableFunctionBindInput& input) {
    const auto& attached = input.ref.external_dependency;
    if (!attached) raise({.sqlstate = "42883", .message = "function dlog_view() does not exist"});
    const auto& view = attached->GetDependency(kViewFunction)->Cast<ParsedView>();
    forbid_side_effects(*input.binder, "the view \"" + view.name + '"');
    limit_to_authors(*input.binder, view.name, view.authors);
    auto query =
        duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::SelectStatement>(view.query->Copy());
    check_tables_named(*query);
    check_table_case(context, *query, view.sql.for_parser());
    resolve_names(context, *query);
    pass_temporary_tables(context, *query);
    view.sql.translate(*query);
    give_literals_types(*query);
    expand_windows(context, *query);
    return duckdb::make_uniq<duckdb::SubqueryRef>(std::move(query), view.name);
}

}  // namespace

duckdb::unique_ptr<duckdb::SelectStatement> guarded_query(const contract::Topic& view) {
    check_parse_cost(view.view);
    auto call = duckdb::make_uniq<duckdb::TableFunctionRef>();
    call->function = call_of(kViewFunction);
    call->external_dependency = duckdb::make_shared_ptr<duckdb::ExternalDependency>();
    try {
        call->external_dependency->AddDependency(kViewFunction,
                                                 duckdb::make_shared_ptr<ParsedView>(view));
    } catch (const std::exception&) {
        return nullptr;
    }
    return statement_of(select_of("SELECT *", std::move(call)));
}

void add_view_function(duckdb::DatabaseInstance& database) {
    duckdb::TableFunction function(kViewFunction, {}, nullptr, nullptr);
    function.bind_replace = bind_stored_view;
    add_table_function(database, std::move(function));
}

}  // namespace dlog::duck
