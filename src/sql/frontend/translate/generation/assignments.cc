#include "translate/generation/assignments.h"

#include <algorithm>
#include <span>

#include <duckdb/parser/expression/default_expression.hpp>
#include <duckdb/parser/expression/star_expression.hpp>
#include <duckdb/parser/statement/insert_statement.hpp>
#include <duckdb/parser/statement/merge_into_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>
#include <duckdb/parser/tableref/expressionlistref.hpp>

#include "base/ascii.h"
#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/sql_trees.h"
#include "statements/parser/placeholders.h"

namespace dlog::duck {
namespace {

using ListedColumns = duckdb::vector<std::string>;
using TargetKind = TargetColumn::Kind;

/// DuckDB's tree has no field for OVERRIDING SYSTEM VALUE. So this becomes the text of an INSERT's
/// query, or the alias of the first value of a MERGE action. Copies of the tree keep both.
constexpr std::string_view kOverridingMark = parser::kSystemValuePlaceholder;

/// Returns the columns of a column list, or all if it is empty.
TargetColumns listed_targets(const ListedColumns& listed, const TargetColumns& all) {
    if (listed.empty()) return all;
    TargetColumns targets;
    for (const std::string& name : listed) {
        const auto found = std::ranges::find_if(
            all, [&](const TargetColumn& each) { return equal_ignoring_case(each.name, name); });
        targets.push_back(found == all.end() ? TargetColumn{name} : *found);
    }
    return targets;
}

bool is_identity_column(const TargetColumn& column) {
    return column.kind == TargetKind::kIdentityByDefault ||
           column.kind == TargetKind::kIdentityAlways;
}

bool take_placeholder(ListedColumns& listed, std::string_view placeholder) {
    if (listed.empty() || listed.back() != placeholder) return false;
    listed.pop_back();
    return true;
}

void default_identities(ExpressionTrees& row, const TargetColumns& targets) {
    for (std::size_t i = 0; i < std::min(row.size(), targets.size()); ++i)
        if (is_identity_column(targets[i])) row[i] = duckdb::make_uniq<duckdb::DefaultExpression>();
}

void omit_identities(duckdb::InsertStatement& insert, const TargetColumns& targets) {
    if (auto list = insert.GetValuesList()) {
        for (ExpressionTrees& row : list->values) default_identities(row, targets);
        return;
    }
    if (std::ranges::none_of(targets, is_identity_column)) return;
    const auto names = numbered_names("dlog_value", targets.size());
    QueryTree& query = insert.select_statement->node;
    SelectTree others = select_of("SELECT *", as_table(std::move(query), "dlog_rows", names));
    insert.columns.clear();
    for (std::size_t i = 0; i < targets.size(); ++i) {
        if (is_identity_column(targets[i]))
            others->select_list[0]->Cast<duckdb::StarExpression>().exclude_list.emplace(names[i]);
        else
            insert.columns.push_back(targets[i].name);
    }
    query = std::move(others);
}

/// Finds a forbidden assignment of one statement.
class AssignmentCheck {
  public:
    explicit AssignmentCheck(const TargetColumns& columns) : columns_(columns) {}

    void check_set(const duckdb::UpdateSetInfo& set) {
        check(set.columns, {&set.expressions, 1}, Write::kUpdate);
    }

    void check_insert(const duckdb::InsertStatement& insert) {
        if (insert.on_conflict_info && insert.on_conflict_info->set_info)
            check_set(*insert.on_conflict_info->set_info);
        if (!insert.select_statement) return;
        const auto list = insert.GetValuesList();
        check(insert.columns, list ? Rows(list->values) : Rows(),
              insert_marked(insert.select_statement->query));
    }

    /// An action without values takes all columns of the source, as in DuckDB's `INSERT *`.
    void check_action(const duckdb::MergeIntoAction& action) {
        if (action.action_type == duckdb::MergeActionType::MERGE_UPDATE)
            return action.update_info ? check_set(*action.update_info)
                                      : check({}, {}, Write::kUpdate);
        if (action.action_type != duckdb::MergeActionType::MERGE_INSERT || action.default_values)
            return;
        if (action.expressions.empty()) return check(action.insert_columns, {}, Write::kInsert);
        check(action.insert_columns, {&action.expressions, 1},
              insert_marked(action.expressions[0]->GetAlias()));
    }

    std::optional<contract::Error> error;

  private:
    enum class Write : std::uint8_t { kUpdate, kInsert, kOverridingInsert };
    using Rows = std::span<const ExpressionTrees>;

    static Write insert_marked(std::string_view mark) {
        return mark == kOverridingMark ? Write::kOverridingInsert : Write::kInsert;
    }

    /// `rows` is empty for those of a query.
    void check(const ListedColumns& listed, Rows rows, Write write) {
        const TargetColumns targets = listed_targets(listed, columns_);
        for (std::size_t i = 0; i < targets.size() && !error; ++i) {
            const bool needs_default = targets[i].kind == TargetKind::kGenerated ||
                                       (targets[i].kind == TargetKind::kIdentityAlways &&
                                        write != Write::kOverridingInsert);
            const auto has_value = [i](const ExpressionTrees& row) {
                return i < row.size() &&
                       row[i]->GetExpressionClass() != duckdb::ExpressionClass::DEFAULT;
            };
            if (needs_default && (rows.empty() || std::ranges::any_of(rows, has_value)))
                error = violation(targets[i], write != Write::kUpdate);
        }
    }

    static contract::Error violation(const TargetColumn& target, bool is_insert) {
        const std::string column = ddl::quoted(target.name);
        const bool is_identity = is_identity_column(target);
        const char* const remedy = is_identity ? "Use OVERRIDING SYSTEM VALUE to override."
                                               : "List the other columns after the table's name.";
        return {.sqlstate = sqlstate::kGeneratedAlways,
                .message = is_insert ? "cannot insert a non-DEFAULT value into column " + column
                                     : "column " + column + " can only be updated to DEFAULT",
                .detail = "Column " + column +
                          (is_identity ? " is an identity column defined as GENERATED ALWAYS."
                                       : " is a generated column."),
                .hint = is_insert ? remedy : ""};
    }

    const TargetColumns& columns_;
};

}  // namespace

void apply_overriding(duckdb::SQLStatement& write, const std::function<TargetColumns()>& columns) {
    if (write.type == duckdb::StatementType::INSERT_STATEMENT) {
        auto& insert = write.Cast<duckdb::InsertStatement>();
        if (take_placeholder(insert.columns, parser::kSystemValuePlaceholder))
            insert.select_statement->query = kOverridingMark;
        if (take_placeholder(insert.columns, parser::kUserValuePlaceholder))
            omit_identities(insert, listed_targets(insert.columns, columns()));
    }
    if (write.type != duckdb::StatementType::MERGE_INTO_STATEMENT) return;
    for (const auto& [match, actions] : write.Cast<duckdb::MergeIntoStatement>().actions)
        for (const auto& action : actions) {
            ListedColumns& listed = action->insert_columns;
            if (action->expressions.empty()) continue;
            if (take_placeholder(listed, parser::kSystemValuePlaceholder))
                action->expressions[0]->SetAlias(std::string(kOverridingMark));
            if (take_placeholder(listed, parser::kUserValuePlaceholder))
                default_identities(action->expressions, listed_targets(listed, columns()));
        }
}

std::optional<contract::Error> find_forbidden_assignment(const duckdb::SQLStatement& write,
                                                         const TargetColumns& columns) {
    if (columns.empty()) return std::nullopt;
    AssignmentCheck check(columns);
    using enum duckdb::StatementType;
    if (write.type == INSERT_STATEMENT) {
        check.check_insert(write.Cast<duckdb::InsertStatement>());
    } else if (write.type == UPDATE_STATEMENT) {
        check.check_set(*write.Cast<duckdb::UpdateStatement>().set_info);
    } else if (write.type == MERGE_INTO_STATEMENT) {
        for (const auto& [match, actions] : write.Cast<duckdb::MergeIntoStatement>().actions)
            for (const auto& action : actions) check.check_action(*action);
    }
    return std::move(check.error);
}

}  // namespace dlog::duck
