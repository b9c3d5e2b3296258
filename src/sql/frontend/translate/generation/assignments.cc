#include "translate/generation/assignments.h"

#include <algorithm>
#include <span>

#include <duckdb/parser/statement/insert_statement.hpp>
#include <duckdb/parser/statement/merge_into_statement.hpp>
#include <duckdb/parser/statement/prepare_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/basetableref.hpp>
#include <duckdb/parser/tableref/expressionlistref.hpp>

#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"

namespace dlog::duck {
namespace {

const schema::Constraint* identity_of(const contract::Topic& topic, const std::string& column) {
    const auto found = std::ranges::find_if(topic.constraints, [&](const auto& line) {
        return line.kind == schema::ConstraintKind::kIdentity && line.columns.at(0) == column;
    });
    return found == topic.constraints.end() ? nullptr : &*found;
}

/// Checks the assignments of one statement.
class AssignmentCheck {
  public:
    AssignmentCheck(const contract::Topic& topic, std::string_view text)
        : topic_(topic), text_(text) {}

    void check_set(const duckdb::UpdateSetInfo* set) const {
        if (set != nullptr) check(set->columns, {&set->expressions, 1}, false);
    }

    void check_insert(const duckdb::InsertStatement& insert) const {
        if (insert.on_conflict_info) check_set(insert.on_conflict_info->set_info.get());
        if (insert.default_values) return;
        const auto list = insert.GetValuesList();
        check(insert.columns, list ? Rows(list->values) : Rows(), true);
    }

    void check_action(const duckdb::MergeIntoAction& action) const {
        check_set(action.update_info.get());
        if (action.action_type == duckdb::MergeActionType::MERGE_INSERT)
            check(action.insert_columns, {&action.expressions, 1}, true);
    }

  private:
    using Rows = std::span<const ExpressionTrees>;

    /// `columns` is empty for all columns in order. `rows` is empty for those of a query.
    void check(const duckdb::vector<std::string>& columns, Rows rows, bool is_insert) const {
        for (std::size_t i = 0; i < (columns.empty() ? topic_.fields.size() : columns.size());
             ++i) {
            const contract::Field* const field =
                columns.empty() ? &topic_.fields[i] : topic_.find_field(columns[i]);
            if (field == nullptr) continue;
            const schema::Constraint* const identity = identity_of(topic_, field->name);
            if (!field->is_generated() && (identity == nullptr || text_.empty())) continue;
            const auto has_value = [i](const ExpressionTrees& row) {
                return i < row.size() &&
                       row[i]->GetExpressionClass() != duckdb::ExpressionClass::DEFAULT;
            };
            if (rows.empty() || std::ranges::any_of(rows, has_value))
                check_given(field->name, identity, is_insert);
        }
    }

    /// `identity` is null for a generated column.
    void check_given(const std::string& name, const schema::Constraint* identity,
                     bool is_insert) const {
        if (identity != nullptr) {
            if (is_insert && has_keywords(text_, {"overriding", "user", "value"}))
                reject("OVERRIDING USER VALUE is not supported", "Leave out the identity column.");
            if (!identity->is_always ||
                (is_insert && has_keywords(text_, {"overriding", "system", "value"})))
                return;
        }
        const std::string column = ddl::quoted(name);
        const char* const remedy = identity ? "Use OVERRIDING SYSTEM VALUE to override."
                                            : "List the other columns after the table's name.";
        raise({.sqlstate = sqlstate::kGeneratedAlways,
               .message = is_insert ? "cannot insert a non-DEFAULT value into column " + column
                                    : "column " + column + " can only be updated to DEFAULT",
               .detail = "Column " + column +
                         (identity ? " is an identity column defined as GENERATED ALWAYS."
                                   : " is a generated column."),
               .hint = is_insert ? remedy : ""});
    }

    const contract::Topic& topic_;
    const std::string_view text_;
};

}  // namespace

void check_generated_assignments(const duckdb::SQLStatement& statement, std::string_view text,
                                 const FindTarget& find) {
    const auto target = [&](const duckdb::TableRef& ref) -> contract::TopicPtr {
        if (ref.type != duckdb::TableReferenceType::BASE_TABLE) return nullptr;
        const auto& table = ref.Cast<duckdb::BaseTableRef>();
        return find(table.schema_name, table.table_name);
    };
    using enum duckdb::StatementType;
    if (statement.type == PREPARE_STATEMENT) {
        check_generated_assignments(*statement.Cast<duckdb::PrepareStatement>().statement, text,
                                    find);
    } else if (statement.type == INSERT_STATEMENT) {
        const auto& insert = statement.Cast<duckdb::InsertStatement>();
        if (const auto topic = find(insert.schema, insert.table))
            AssignmentCheck(*topic, text).check_insert(insert);
    } else if (statement.type == UPDATE_STATEMENT) {
        const auto& update = statement.Cast<duckdb::UpdateStatement>();
        if (const auto topic = target(*update.table))
            AssignmentCheck(*topic, text).check_set(update.set_info.get());
    } else if (statement.type == MERGE_INTO_STATEMENT) {
        const auto& merge = statement.Cast<duckdb::MergeIntoStatement>();
        const auto topic = target(*merge.target);
        if (!topic) return;
        for (const auto& [match, actions] : merge.actions)
            for (const auto& action : actions) AssignmentCheck(*topic, text).check_action(*action);
    }
}

}  // namespace dlog::duck
