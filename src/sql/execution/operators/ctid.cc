#include "operators/ctid.h"

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>

#include "base/ascii.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "operators/keyed_scan.h"

namespace dlog::duck {
namespace {

constexpr const char* kCtidName = "ctid";
/// `dlog_row_place` takes 47 bits: these for the offset, and the highest for the partition.
constexpr int kTidOffsetBits = 40;

bool has_places(duckdb::ClientContext& context, const duckdb::TableRef& ref) {
    if (ref.type != duckdb::TableReferenceType::BASE_TABLE)
        return ref.type == duckdb::TableReferenceType::JOIN ||
               ref.type == duckdb::TableReferenceType::EMPTY_FROM;
    const auto& name = ref.Cast<duckdb::BaseTableRef>();
    const KeyedTable* const table = find_keyed_table(context, name.schema_name, name.table_name);
    return table != nullptr && !table->ColumnExists(kCtidName);
}

}  // namespace

void rewrite_ctids(duckdb::ClientContext& context, duckdb::SQLStatement& statement) {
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
        if (!is_ctid(*expression)) return;
        const std::string alias = expression->HasAlias() ? expression->GetAlias() : kCtidName;
        expression->ClearAlias();
        expression->Cast<duckdb::ColumnRefExpression>().column_names.back() = "_offset";
        duckdb::vector<StatementWalk::ExpressionPtr> offset;
        offset.push_back(
            with_partition(expression->Cast<duckdb::ColumnRefExpression>(), kTidOffsetBits));
        expression =
            duckdb::make_uniq<duckdb::FunctionExpression>("dlog_row_place", std::move(offset));
        expression->SetAlias(alias);
    };
    columns.visit(statement);
}

duckdb::unique_ptr<duckdb::ParsedExpression> with_partition(
    const duckdb::ColumnRefExpression& offset, int bits) {
    duckdb::ColumnRefExpression partition(offset.column_names);
    partition.column_names.back() = "_partition";
    return expression_of("$1 | ($2::BIGINT * " + std::to_string(std::int64_t{1} << bits) + ")",
                         {&offset, &partition});
}

bool is_ctid(const duckdb::ParsedExpression& expression) {
    return expression.GetExpressionClass() == duckdb::ExpressionClass::COLUMN_REF &&
           equal_ignoring_case(expression.Cast<duckdb::ColumnRefExpression>().GetColumnName(),
                               kCtidName);
}

}  // namespace dlog::duck
