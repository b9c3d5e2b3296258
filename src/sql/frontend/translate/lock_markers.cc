#include "translate/lock_markers.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <utility>

#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "duck/statement_walk.h"
#include "statements/parser/lock_clauses.h"

namespace dlog::duck {
namespace {

/// A SELECT has no position of its own, so this returns the first one in its select list.
std::size_t start_of_outputs(const duckdb::SelectNode& select) {
    std::size_t start = SIZE_MAX;
    for (const ExpressionTree& output : select.select_list)
        has_part(*output, [&](const duckdb::ParsedExpression& part) {
            if (const duckdb::optional_idx at = part.GetQueryLocation(); at.IsValid())
                start = std::min<std::size_t>(start, at.GetIndex());
            return false;
        });
    return start;
}

}  // namespace

void mark_lock_clauses(duckdb::SQLStatement& statement) {
    // The parser copies some subqueries.
    std::multimap<std::size_t, duckdb::SelectNode*> selects;
    StatementWalk walk;
    walk.at_select = [&](duckdb::SelectNode& one) { selects.emplace(start_of_outputs(one), &one); };
    walk.visit(statement);
    const auto clauses = value_or_raise(parser::find_lock_clauses(statement.query));
    for (const parser::LockClause& clause : clauses | std::views::reverse) {
        const auto first = selects.lower_bound(clause.select);
        if (first == selects.end() || first->first >= clause.begin)
            reject("rows cannot be locked in this part of a statement",
                   "Lock them with a separate SELECT ... FOR UPDATE.");
        ExpressionTrees arguments;
        for (const std::string& text : clause.arguments)
            arguments.push_back(duckdb::make_uniq<duckdb::ConstantExpression>(duckdb::Value(text)));
        const duckdb::FunctionExpression call(parser::kLockClauseFunction, std::move(arguments));
        for (auto one = first; one != selects.upper_bound(first->first); ++one)
            one->second->select_list.insert(one->second->select_list.begin(), call.Copy());
    }
}

}  // namespace dlog::duck
