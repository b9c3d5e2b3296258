#include "tables/stored_view.h"

#include <utility>

#include <duckdb/parser/tableref/table_function_ref.hpp>

#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "tables/transaction.h"
#include "translate/column_names.h"
#include "translate/parsing.h"

namespace dlog::duck {
namespace {

/// Parses a view independently of session settings, with PostgreSQL's integer division and column
/// names. Throws unless the text is a single SELECT.
duckdb::unique_ptr<duckdb::SelectStatement> parse_view(const std::string& text) {
    duckdb::ParserOptions options;
    options.integer_division = true;
    duckdb::Parser parser(options);
    parse_with_keyword_retry(parser, text);
    if (parser.statements.size() != 1 ||
        parser.statements[0]->type != duckdb::StatementType::SELECT_STATEMENT)
        reject("a view must be a single SELECT");
    auto view = duckdb::unique_ptr_cast<duckdb::SQLStatement, duckdb::SelectStatement>(
        std::move(parser.statements[0]));
    if (view->node->type != duckdb::QueryNodeType::SELECT_NODE) return view;
    for (const auto& output : view->node->Cast<duckdb::SelectNode>().select_list)
        if (!output->HasAlias() &&
            output->GetExpressionClass() == duckdb::ExpressionClass::FUNCTION)
            output->SetAlias(column_name(*output));
    return view;
}

}  // namespace

FindTopic topics_of(duckdb::ClientContext& context) {
    return
        [&context](const std::string& name) { return value_or_raise(log_of(context).find(name)); };
}

ParsedView::ParsedView(const contract::Topic& view)
    : name(view.name),
      authors(schema::AuthorList(view.authors).of(view.view)),
      sql(view.view),
      query(parse_view(sql.for_parser())) {}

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

}  // namespace dlog::duck
