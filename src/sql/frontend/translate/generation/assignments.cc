#include "translate/generation/assignments.h"

#include <algorithm>

#include <duckdb/parser/statement/insert_statement.hpp>
#include <duckdb/parser/statement/merge_into_statement.hpp>
#include <duckdb/parser/statement/prepare_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/expressionlistref.hpp>

#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"

namespace dlog::duck {
namespace {

/// `columns` is empty for all columns in order. `values` is null for the rows of a query.
void check_assigned(const contract::Topic& topic, const duckdb::vector<std::string>& columns,
                    const ExpressionTrees* values, bool is_insert) {
    for (std::size_t i = 0; i < (columns.empty() ? topic.fields.size() : columns.size()); ++i) {
        const contract::Field* const field =
            columns.empty() ? &topic.fields[i] : topic.find_field(columns[i]);
        if (field == nullptr || !field->is_generated()) continue;
        if (values != nullptr && (i >= values->size() || (*values)[i]->GetExpressionClass() ==
                                                             duckdb::ExpressionClass::DEFAULT))
            continue;
        const std::string column = ddl::quoted(field->name);
        raise({.sqlstate = sqlstate::kGeneratedAlways,
               .message = is_insert ? "cannot insert a non-DEFAULT value into column " + column
                                    : "column " + column + " can only be updated to DEFAULT",
               .detail = "Column " + column + " is a generated column.",
               .hint = is_insert ? "List the other columns after the table's name." : ""});
    }
}

void check_set_clause(const contract::Topic& topic, const duckdb::UpdateSetInfo* set) {
    if (set != nullptr) check_assigned(topic, set->columns, &set->expressions, false);
}

void check_inserted(const contract::Topic& topic, const duckdb::InsertStatement& insert) {
    if (std::ranges::none_of(topic.fields, &contract::Field::is_generated)) return;
    if (insert.on_conflict_info) check_set_clause(topic, insert.on_conflict_info->set_info.get());
    if (insert.default_values) return;
    const auto list = insert.GetValuesList();
    if (!list) return check_assigned(topic, insert.columns, nullptr, true);
    for (const ExpressionTrees& row : list->values)
        check_assigned(topic, insert.columns, &row, true);
}

}  // namespace

void check_generated_assignments(const duckdb::SQLStatement& statement, const FindTarget& find) {
    const auto target = [&](const duckdb::TableRef& ref) -> contract::TopicPtr {
        if (ref.type != duckdb::TableReferenceType::BASE_TABLE) return nullptr;
        const auto& table = ref.Cast<duckdb::BaseTableRef>();
        return find(table.schema_name, table.table_name);
    };
    using enum duckdb::StatementType;
    if (statement.type == PREPARE_STATEMENT) {
        check_generated_assignments(*statement.Cast<duckdb::PrepareStatement>().statement, find);
    } else if (statement.type == INSERT_STATEMENT) {
        const auto& insert = statement.Cast<duckdb::InsertStatement>();
        if (const auto topic = find(insert.schema, insert.table)) check_inserted(*topic, insert);
    } else if (statement.type == UPDATE_STATEMENT) {
        const auto& update = statement.Cast<duckdb::UpdateStatement>();
        if (const auto topic = target(*update.table))
            check_set_clause(*topic, update.set_info.get());
    } else if (statement.type == MERGE_INTO_STATEMENT) {
        const auto& merge = statement.Cast<duckdb::MergeIntoStatement>();
        const auto topic = target(*merge.target);
        if (!topic) return;
        for (const auto& [match, actions] : merge.actions)
            for (const auto& action : actions) {
                check_set_clause(*topic, action->update_info.get());
                if (action->action_type == duckdb::MergeActionType::MERGE_INSERT)
                    check_assigned(*topic, action->insert_columns, &action->expressions, true);
            }
    }
}

}  // namespace dlog::duck
