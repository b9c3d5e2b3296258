#include "translate/operand_types.h"

#include <algorithm>
#include <functional>
#include <string_view>
#include <utility>

#include <duckdb/parser/expression/list.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/parser/query_node/select_node.hpp>
#include <duckdb/parser/statement/delete_statement.hpp>
#include <duckdb/parser/statement/update_statement.hpp>

#include "base/sqlstate.h"
#include "builtins/engine/builtin.h"
#include "builtins/engine/builtin_operators.h"
#include "duck/errors.h"
#include "duck/sql_trees.h"
#include "pgtypes/arrays.h"

namespace dlog::duck {
namespace {

using duckdb::ExpressionClass;
using duckdb::ParsedExpression;
using duckdb::Value;

bool is_parameter(const ParsedExpression& expression) {
    return expression.GetExpressionClass() == ExpressionClass::PARAMETER;
}

const std::string& parameter_name(const ParsedExpression& parameter) {
    return parameter.Cast<duckdb::ParameterExpression>().identifier;
}

const duckdb::FunctionExpression* operator_in(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return nullptr;
    const auto& function = expression.Cast<duckdb::FunctionExpression>();
    return function.is_operator && function.children.size() == 2 ? &function : nullptr;
}

bool is_arithmetic(const duckdb::FunctionExpression& function) {
    const std::string_view name = plain_name(function.function_name);
    return name == "+" || name == "-" || name == "*" || is_division(name);
}

ExpressionTree text_model() {
    return duckdb::make_uniq<duckdb::ConstantExpression>(Value(""));
}

/// Returns a parameter-free expression with the operand's type, or null if there is none.
ExpressionTree model_of(const ParsedExpression& operand) {
    if (!operand.HasParameter()) return operand.Copy();
    if (operand.GetExpressionClass() == ExpressionClass::CAST)
        return duckdb::make_uniq<duckdb::CastExpression>(
            operand.Cast<duckdb::CastExpression>().cast_type,
            duckdb::make_uniq<duckdb::ConstantExpression>(Value()));
    const auto* const function = operator_in(operand);
    if (function == nullptr || !is_arithmetic(*function)) return nullptr;
    auto first = model_of(*function->children[0]);
    return first ? std::move(first) : model_of(*function->children[1]);
}

/// Returns null unless the expression is a call of this function.
duckdb::vector<ExpressionTree>* arguments_of(ParsedExpression& expression, std::string_view name) {
    if (expression.GetExpressionClass() != ExpressionClass::FUNCTION) return nullptr;
    auto& function = expression.Cast<duckdb::FunctionExpression>();
    return function.function_name == name ? &function.children : nullptr;
}

/// If the expression compares rows, calls `each` with every field and its counterpart.
void for_compared_fields(ParsedExpression& expression,
                         const std::function<void(ExpressionTree&, ParsedExpression&)>& each) {
    const auto compare = [&](ParsedExpression& left, ParsedExpression& right) {
        auto* const first = arguments_of(left, "row");
        auto* const second = arguments_of(right, "row");
        if (first == nullptr || second == nullptr || first->size() != second->size()) return;
        for (std::size_t i = 0; i < first->size(); ++i) {
            each((*first)[i], *(*second)[i]);
            each((*second)[i], *(*first)[i]);
        }
    };
    const duckdb::ExpressionType type = expression.GetExpressionType();
    if (expression.GetExpressionClass() == ExpressionClass::COMPARISON) {
        auto& comparison = expression.Cast<duckdb::ComparisonExpression>();
        compare(*comparison.left, *comparison.right);
    } else if (type == duckdb::ExpressionType::COMPARE_IN ||
               type == duckdb::ExpressionType::COMPARE_NOT_IN) {
        auto& rows = expression.Cast<duckdb::OperatorExpression>().children;
        for (std::size_t i = 1; i < rows.size(); ++i) compare(*rows[0], *rows[i]);
    }
}

bool is_text_or_null(const ExpressionTree& expression) {
    if (!is_constant(*expression)) return false;
    const Value& value = expression->Cast<duckdb::ConstantExpression>().value;
    return value.IsNull() || value.type().id() == duckdb::LogicalTypeId::VARCHAR;
}

/// Rewrites `x = ANY (['5', '7'])` to `x IN ('5', '7')`, where DuckDB casts the strings to x's
/// type.
void write_any_as_in(ExpressionTree& expression) {
    ExpressionTree* const list = list_of_any(*expression);
    auto* const elements = list == nullptr ? nullptr : arguments_of(**list, "list_value");
    if (elements == nullptr || elements->empty() ||
        !std::ranges::all_of(*elements, is_text_or_null))
        return;
    auto& any = expression->Cast<duckdb::SubqueryExpression>();
    if (any.comparison_type != duckdb::ExpressionType::COMPARE_EQUAL) return;
    elements->insert(elements->begin(), std::move(any.child));
    auto in = duckdb::make_uniq<duckdb::OperatorExpression>(duckdb::ExpressionType::COMPARE_IN,
                                                            std::move(*elements));
    in->SetAlias(any.GetAlias());
    expression = std::move(in);
}

/// Calls `change` for every expression of a statement, in pre-order.
class Visitor {
  public:
    explicit Visitor(std::function<void(ExpressionTree&)> change) : change_(std::move(change)) {}

    void visit(duckdb::SQLStatement& statement) {
        switch (statement.type) {
            case duckdb::StatementType::SELECT_STATEMENT:
                return visit(*statement.Cast<duckdb::SelectStatement>().node);
            case duckdb::StatementType::INSERT_STATEMENT: {
                auto& insert = statement.Cast<duckdb::InsertStatement>();
                if (insert.select_statement) visit(*insert.select_statement->node);
                if (insert.on_conflict_info) visit(insert.on_conflict_info->set_info.get());
                return visit(insert.returning_list);
            }
            case duckdb::StatementType::UPDATE_STATEMENT: {
                auto& update = statement.Cast<duckdb::UpdateStatement>();
                visit(update.set_info.get());
                return visit(update.returning_list);
            }
            case duckdb::StatementType::DELETE_STATEMENT: {
                auto& remove = statement.Cast<duckdb::DeleteStatement>();
                if (remove.condition) visit(remove.condition);
                return visit(remove.returning_list);
            }
            case duckdb::StatementType::EXPLAIN_STATEMENT:
                return visit(*statement.Cast<duckdb::ExplainStatement>().stmt);
            default:
                return;
        }
    }

  private:
    void visit(duckdb::QueryNode& query) {
        duckdb::ParsedExpressionIterator::EnumerateQueryNodeChildren(
            query, [this](ExpressionTree& expression) { visit(expression); });
    }
    void visit(duckdb::UpdateSetInfo* assigned) {
        if (assigned == nullptr) return;
        visit(assigned->expressions);
        if (assigned->condition) visit(assigned->condition);
    }
    void visit(duckdb::vector<ExpressionTree>& expressions) {
        for (ExpressionTree& expression : expressions) visit(expression);
    }
    void visit(ExpressionTree& expression) {
        change_(expression);
        if (expression->GetExpressionClass() == ExpressionClass::SUBQUERY)
            visit(*expression->Cast<duckdb::SubqueryExpression>().subquery->node);
        duckdb::ParsedExpressionIterator::EnumerateChildren(
            *expression, [this](ExpressionTree& child) { visit(child); });
    }

    std::function<void(ExpressionTree&)> change_;
};

class Operands {
  public:
    explicit Operands(const std::set<std::string>& texts) : texts_(texts) {}

    void type(ExpressionTree& expression) {
        if (is_parameter(*expression)) {
            const std::string& name = parameter_name(*expression);
            if (texts_.contains(name) && !names.contains(name)) give_type(expression, text_model());
        } else if (expression->GetExpressionClass() == ExpressionClass::CAST) {
            ExpressionTree& child = expression->Cast<duckdb::CastExpression>().child;
            if (is_parameter(*child)) give_type(child, model_of(*expression));
        } else if (const auto* const function = operator_in(*expression)) {
            auto& operands = expression->Cast<duckdb::FunctionExpression>().children;
            if (function->function_name == "||") {
                for (ExpressionTree& operand : operands) give_type(operand, text_model());
            } else if (is_arithmetic(*function)) {
                if (is_parameter(*operands[0])) give_type(operands[0], model_of(*operands[1]));
                if (is_parameter(*operands[1])) give_type(operands[1], model_of(*operands[0]));
            }
        } else if (auto* const bounds = arguments_of(*expression, "generate_series")) {
            type_series(*bounds);
        } else if (ExpressionTree* const list = list_of_any(*expression)) {
            if (auto element = model_of(*expression->Cast<duckdb::SubqueryExpression>().child))
                give_type(*list, call_of("list_value", std::move(element)));
        } else {
            for_compared_fields(*expression, [&](ExpressionTree& field, ParsedExpression& other) {
                if (is_parameter(*field)) give_type(field, model_of(other));
            });
        }
    }

    std::set<std::string> names;

  private:
    /// A parameter fits both the INTEGER and the BIGINT series, so DuckDB chooses neither.
    void type_series(duckdb::vector<ExpressionTree>& arguments) {
        if (arguments.size() < 2) return;
        ExpressionTree model = model_of(*arguments[0]);
        if (!model) model = model_of(*arguments[1]);
        const bool has_step = arguments.size() > 2;
        if (!model && has_step) model = model_of(*arguments[2]);
        if (!model && !has_step)
            model = duckdb::make_uniq<duckdb::ConstantExpression>(Value::INTEGER(0));
        if (!model) return;
        // In a timestamp series, the step has a different type from the bounds.
        const bool is_integer = is_constant(*model) &&
                                model->Cast<duckdb::ConstantExpression>().value.type().IsIntegral();
        if (has_step && !is_integer) return;
        for (ExpressionTree& argument : arguments) give_type(argument, model->Copy());
    }

    void give_type(ExpressionTree& operand, ExpressionTree model) {
        if (model == nullptr || !is_parameter(*operand)) return;
        names.insert(parameter_name(*operand));
        auto choice = duckdb::make_uniq<duckdb::CaseExpression>();
        choice->SetAlias(operand->GetAlias());
        duckdb::CaseCheck check;
        check.when_expr = duckdb::make_uniq<duckdb::ConstantExpression>(Value::BOOLEAN(true));
        check.then_expr = std::move(operand);
        choice->case_checks.push_back(std::move(check));
        choice->else_expr = std::move(model);
        operand = std::move(choice);
    }

    const std::set<std::string>& texts_;
};

}  // namespace

ExpressionTree* list_of_any(ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::SUBQUERY) return nullptr;
    auto& any = expression.Cast<duckdb::SubqueryExpression>();
    duckdb::QueryNode& query = *any.subquery->node;
    if (any.subquery_type != duckdb::SubqueryType::ANY ||
        query.type != duckdb::QueryNodeType::SELECT_NODE || !query.modifiers.empty())
        return nullptr;
    auto& select = query.Cast<duckdb::SelectNode>();
    if (select.select_list.size() != 1 || select.where_clause || select.having || select.qualify ||
        select.sample || select.from_table->type != duckdb::TableReferenceType::EMPTY_FROM)
        return nullptr;
    auto* const arguments = arguments_of(*select.select_list[0], "unnest");
    return arguments != nullptr && arguments->size() == 1 ? &arguments->front() : nullptr;
}

void split_array_literal(ParsedExpression& expression) {
    ExpressionTree* const list = list_of_any(expression);
    if (list == nullptr || !is_text_or_null(*list)) return;
    const Value& literal = (*list)->Cast<duckdb::ConstantExpression>().value;
    if (literal.IsNull()) return;
    const auto array = pgtypes::parse_array(literal.ToString());
    if (!array)
        raise(sqlstate::kInvalidTextRepresentation,
              "malformed array literal: \"" + literal.ToString() + '"');
    ExpressionTrees elements;
    for (const std::optional<std::string>& element : array->elements)
        elements.push_back(
            duckdb::make_uniq<duckdb::ConstantExpression>(element ? Value(*element) : Value()));
    *list = duckdb::make_uniq<duckdb::FunctionExpression>("list_value", std::move(elements));
}

std::set<std::string> infer_parameter_types(duckdb::SQLStatement& statement,
                                            const std::set<std::string>& texts) {
    Operands operands(texts);
    Visitor([&](ExpressionTree& expression) { operands.type(expression); }).visit(statement);
    return std::move(operands.names);
}

void infer_literal_types(duckdb::SQLStatement& statement) {
    Visitor([](ExpressionTree& expression) {
        write_any_as_in(expression);
        for_compared_fields(*expression, [](ExpressionTree& field, ParsedExpression& other) {
            if (!is_text_or_null(field) || is_constant(other)) return;
            // DuckDB binds this as a cast of a constant, so an index can serve the comparison.
            if (auto model = model_of(other))
                field = call_of("cast_to_type", std::move(field), std::move(model));
        });
    }).visit(statement);
}

const ParsedExpression* numeric_parameter(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != ExpressionClass::CAST) return nullptr;
    const auto& cast = expression.Cast<duckdb::CastExpression>();
    if (cast.try_cast || !is_parameter(*cast.child)) return nullptr;
    // Before binding, the type is only a quoted name. With a precision, it matches no default type.
    std::string type = cast.cast_type.ToString();
    std::erase(type, '"');
    return duckdb::DefaultTypeGenerator::GetDefaultType(type) == duckdb::LogicalTypeId::DECIMAL
               ? cast.child.get()
               : nullptr;
}

void keep_digits(duckdb::SQLStatement& statement, const std::set<std::string>& decimals) {
    if (decimals.empty()) return;
    Visitor([&](ExpressionTree& expression) {
        const auto* const parameter = numeric_parameter(*expression);
        if (parameter == nullptr || !decimals.contains(parameter_name(*parameter))) return;
        auto bare = parameter->Copy();
        if (expression->HasAlias()) bare->SetAlias(expression->GetAlias());
        expression = std::move(bare);
    }).visit(statement);
}

}  // namespace dlog::duck
