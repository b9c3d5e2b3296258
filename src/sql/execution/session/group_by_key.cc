#include "session/group_by_key.h"

#include <algorithm>

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/constant_expression.hpp>
#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/tableref/joinref.hpp>

#include "base/ascii.h"
#include "duck/statement_walk.h"
#include "operators/keyed_scan.h"
#include "pgcatalog/engine/session_catalog.h"

namespace dlog::duck {
namespace {

using duckdb::ColumnRefExpression;
using duckdb::ExpressionClass;
using duckdb::ParsedExpression;
using duckdb::SelectNode;

/// Resolves an ordinal: for GROUP BY 2, returns the second output column.
const ParsedExpression& meaning_of(const ParsedExpression& group, const SelectNode& select) {
    if (group.GetExpressionClass() != ExpressionClass::CONSTANT) return group;
    const duckdb::Value& value = group.Cast<duckdb::ConstantExpression>().value;
    if (value.IsNull() || value.type().id() != duckdb::LogicalTypeId::INTEGER) return group;
    const auto place = static_cast<std::size_t>(value.GetValue<std::int64_t>() - 1);
    if (place >= select.select_list.size()) return group;
    // A star expands to several output columns.
    for (std::size_t i = 0; i < place; ++i)
        if (select.select_list[i]->GetExpressionClass() == ExpressionClass::STAR) return group;
    return *select.select_list[place];
}

/// Whether each grouping set has the column.
bool is_grouped(const SelectNode& select, const std::string& table, const std::string& column) {
    const auto is_it = [&](duckdb::idx_t place) {
        const auto& group = meaning_of(*select.groups.group_expressions[place], select);
        if (group.GetExpressionClass() != ExpressionClass::COLUMN_REF) return false;
        const auto& names = group.Cast<ColumnRefExpression>().column_names;
        return equal_ignoring_case(names.back(), column) &&
               (names.size() == 1 || (names.size() == 2 && equal_ignoring_case(names[0], table)));
    };
    return std::ranges::all_of(select.groups.grouping_sets,
                               [&](const auto& set) { return std::ranges::any_of(set, is_it); });
}

class Completion {
  public:
    explicit Completion(duckdb::ClientContext& context) : context_(context) {}

    bool run(duckdb::SQLStatement& statement) {
        StatementWalk names;
        names.at_expression = [this](StatementWalk::ExpressionPtr& expression) {
            has_star_ |= expression->GetExpressionClass() == ExpressionClass::STAR;
            if (expression->GetExpressionClass() == ExpressionClass::COLUMN_REF)
                named_.insert(expression->Cast<ColumnRefExpression>().GetColumnName());
        };
        names.visit(statement);
        walk_.at_select = [this](SelectNode& select) {
            if (select.from_table && !select.groups.grouping_sets.empty())
                complete(select, *select.from_table);
        };
        walk_.visit(statement);
        return has_added_;
    }

  private:
    void complete(SelectNode& select, const duckdb::TableRef& from) {
        if (from.type == duckdb::TableReferenceType::JOIN) {
            complete(select, *from.Cast<duckdb::JoinRef>().left);
            complete(select, *from.Cast<duckdb::JoinRef>().right);
        }
        if (from.type != duckdb::TableReferenceType::BASE_TABLE) return;
        const auto& name = from.Cast<duckdb::BaseTableRef>();
        if (walk_.is_cte_reference(name) || !name.column_name_alias.empty()) return;
        if (const auto* table = find_keyed_table(context_, name.schema_name, name.table_name))
            add_columns(select, *table, name.alias.empty() ? name.table_name : name.alias);
    }

    void add_columns(SelectNode& select, const KeyedTable& table, const std::string& alias) {
        const duckdb::vector<std::string> columns = table.GetColumns().GetColumnNames();
        if (table.key_columns().empty()) return;
        for (const std::size_t key : table.key_columns())
            if (!is_grouped(select, alias, columns.at(key))) return;
        auto& groups = select.groups.group_expressions;
        for (const std::string& column : columns) {
            if (!(has_star_ || named_.contains(column)) || is_grouped(select, alias, column))
                continue;
            for (auto& set : select.groups.grouping_sets) set.insert(groups.size());
            groups.push_back(duckdb::make_uniq<ColumnRefExpression>(column, alias));
            has_added_ = true;
        }
    }

    duckdb::ClientContext& context_;
    StatementWalk walk_;
    /// The columns that the statement references anywhere. Other columns need not be read.
    duckdb::case_insensitive_set_t named_;
    bool has_star_ = false;
    bool has_added_ = false;
};

}  // namespace

bool complete_groups(duckdb::ClientContext& context, duckdb::SQLStatement& statement,
                     const duckdb::ErrorData& error) {
    if (!error.RawMessage().contains("must appear in the GROUP BY clause")) return false;
    bool has_added = false;
    in_transaction(context, [&] { has_added = Completion(context).run(statement); });
    return has_added;
}

}  // namespace dlog::duck
