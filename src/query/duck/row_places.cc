#include "duck/row_places.h"

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>

#include "base/ascii.h"
#include "duck/keyed_scan.h"
#include "duck/statement_walk.h"

namespace dlog::duck {
namespace {

constexpr const char* kName = "ctid";

bool has_places(duckdb::ClientContext& context, const duckdb::TableRef& ref) {
    if (ref.type != duckdb::TableReferenceType::BASE_TABLE)
        return ref.type == duckdb::TableReferenceType::JOIN ||
               ref.type == duckdb::TableReferenceType::EMPTY_FROM;
    const auto& name = ref.Cast<duckdb::BaseTableRef>();
    const KeyedTable* const table = find_keyed_table(context, name.schema_name, name.table_name);
    return table != nullptr && !table->ColumnExists(kName);
}

}  // namespace

void write_row_places(duckdb::ClientContext& context, duckdb::SQLStatement& statement) {
    bool all_have = true;
    const auto look = [&](StatementWalk::TablePtr& table) {
        all_have &= has_places(context, *table);
    };
    if (statement.type == duckdb::StatementType::UPDATE_STATEMENT)
        look(statement.Cast<duckdb::UpdateStatement>().table);
    if (statement.type == duckdb::StatementType::DELETE_STATEMENT)
        look(statement.Cast<duckdb::DeleteStatement>().table);
    StatementWalk tables;
    tables.at_table = look;
    tables.visit(statement);
    if (!all_have) return;

    StatementWalk columns;
    columns.at_expression = [](StatementWalk::ExpressionPtr& expression) {
        if (!is_row_place(*expression)) return;
        const std::string alias = expression->HasAlias() ? expression->GetAlias() : kName;
        expression->ClearAlias();
        expression->Cast<duckdb::ColumnRefExpression>().column_names.back() = "_offset";
        duckdb::vector<StatementWalk::ExpressionPtr> offset;
        offset.push_back(std::move(expression));
        expression =
            duckdb::make_uniq<duckdb::FunctionExpression>("dlog_row_place", std::move(offset));
        expression->SetAlias(alias);
    };
    columns.visit(statement);
}

bool is_row_place(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == duckdb::ExpressionClass::COLUMN_REF &&
           equal_ignoring_case(expression.Cast<duckdb::ColumnRefExpression>().GetColumnName(),
                               kName);
}

}  // namespace dlog::duck
