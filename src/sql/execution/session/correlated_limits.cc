#include "session/correlated_limits.h"

#include <utility>

#include <duckdb/parser/expression/cast_expression.hpp>
#include <duckdb/parser/expression/conjunction_expression.hpp>
#include <duckdb/parser/expression/operator_expression.hpp>
#include <duckdb/parser/result_modifier.hpp>

#include "duck/statement_walk.h"

namespace dlog::duck {

duckdb::unique_ptr<duckdb::SQLStatement> without_parameter_limits(
    const duckdb::SQLStatement& statement, const std::exception& thrown) {
    if (!duckdb::ErrorData(thrown).RawMessage().starts_with("Non-constant ")) return nullptr;
    auto copy = statement.Copy();
    bool is_changed = false;
    // The expression moves to WHERE, so that its parameters still get their types.
    const auto relocate = [&](StatementWalk::ExpressionPtr& count, duckdb::SelectNode& select) {
        if (!count || !count->HasParameter()) return;
        StatementWalk::ExpressionPtr test = duckdb::make_uniq<duckdb::OperatorExpression>(
            duckdb::ExpressionType::OPERATOR_IS_NULL,
            duckdb::make_uniq<duckdb::CastExpression>(duckdb::LogicalType::BIGINT,
                                                      std::move(count)));
        if (select.where_clause)
            test = duckdb::make_uniq<duckdb::ConjunctionExpression>(
                duckdb::ExpressionType::CONJUNCTION_AND, std::move(select.where_clause),
                std::move(test));
        select.where_clause = std::move(test);
        is_changed = true;
    };
    StatementWalk walk;
    walk.at_select = [&](duckdb::SelectNode& select) {
        for (const auto& modifier : select.modifiers) {
            if (modifier->type != duckdb::ResultModifierType::LIMIT_MODIFIER) continue;
            relocate(modifier->Cast<duckdb::LimitModifier>().limit, select);
            relocate(modifier->Cast<duckdb::LimitModifier>().offset, select);
        }
    };
    walk.visit(*copy);
    return is_changed ? std::move(copy) : nullptr;
}

}  // namespace dlog::duck
