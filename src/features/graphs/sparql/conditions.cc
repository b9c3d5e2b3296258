// Translates expressions to SQL. Term comparisons, `&&`, `||` and `!` become plain SQL that the
// optimizer can use, since NULL propagates like a SPARQL error (SPARQL §17.2). Everything else
// calls the sparql_* functions.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "graphs/sparql/expression_text.h"
#include "graphs/sparql/syntax.h"
#include "graphs/sparql/term.h"
#include "graphs/sparql/translation.h"

namespace dlog::sparql {

namespace {

bool is_variable(const Expression& expression) {
    return expression.op == Operator::kVariable;
}

bool is_iri(const Expression& expression) {
    return expression.op == Operator::kTerm && expression.term.starts_with('<');
}

/// Whether the expression is a simple literal, without a language tag or datatype.
bool is_plain_text(const Expression& expression) {
    if (expression.op != Operator::kTerm) return false;
    const auto view = view_term(expression.term);
    return view && view->kind == TermKind::kLiteral && view->datatype.empty() &&
           view->language.empty();
}

bool is_random(const Expression& expression) {
    return any_expression(expression, [](const Expression& each) {
        if (each.op != Operator::kCall) return false;
        const bool is_new_blank = each.function == Function::kBnode && each.arguments.empty();
        return is_new_blank || each.function == Function::kRand ||
               each.function == Function::kUuid || each.function == Function::kStrUuid;
    });
}

}  // namespace

std::string Translator::variable_value(int variable, const Rows& rows) {
    const Column* const column = rows.relation().find(variable);
    if (column == nullptr || column->may_be_unbound) is_open_ = true;
    return column == nullptr ? "NULL::VARCHAR" : "l." + column_name(variable);
}

/// Replaces NOW() with its value, and passes the solution's unique id to BNODE(text) as a second
/// argument.
Expression Translator::without_now(Expression expression) const {
    for (Expression& argument : expression.arguments) argument = without_now(std::move(argument));
    if (expression.op != Operator::kCall) return expression;
    if (expression.function == Function::kNow) return {.op = Operator::kTerm, .term = source_.now};
    if (expression.function == Function::kBnode && expression.arguments.size() == 1)
        expression.arguments.push_back({.op = Operator::kVariable, .variable = solution_});
    return expression;
}

std::string Translator::value(const Expression& expression, Rows& rows, const Scope& scope) {
    if (is_variable(expression)) return variable_value(expression.variable, rows);
    if (expression.op == Operator::kTerm) return quoted(expression.term);
    return call(is_random(expression) ? "sparql_random_value" : "sparql_value", expression, rows,
                scope);
}

std::string Translator::call(std::string_view function, const Expression& expression, Rows& rows,
                             const Scope& scope) {
    std::string arguments;
    int count = 0;
    std::map<int, int> numbers;
    const auto number_of = [&](const Expression& each) {
        const bool is_known = is_variable(each) && numbers.contains(each.variable);
        if (is_known) return numbers[each.variable];
        if (is_variable(each)) {
            numbers[each.variable] = count;
            arguments += ", " + variable_value(each.variable, rows);
        } else {
            arguments += ", CASE WHEN " + exists(each, rows, scope) + " THEN " +
                         quoted(xsd_term("true", "boolean")) + " ELSE " +
                         quoted(xsd_term("false", "boolean")) + " END";
        }
        return count++;
    };
    const std::string text = expression_text(without_now(expression), number_of);
    return std::string(function) + "(" + quoted(text) + arguments + ")";
}

std::string Translator::condition(const Expression& expression, Rows& rows, const Scope& scope,
                                  bool only_truth) {
    switch (expression.op) {
        case Operator::kAnd:
        case Operator::kOr: {
            std::string sql;
            for (const Expression& part : expression.arguments) {
                sql += sql.empty() ? "(" : expression.op == Operator::kAnd ? " AND " : " OR ";
                sql += condition(part, rows, scope, only_truth);
            }
            return sql + ")";
        }
        case Operator::kNot:
            return "(NOT " + condition(expression.arguments[0], rows, scope, false) + ")";
        case Operator::kExists:
        case Operator::kNotExists:
            return "(" + exists(expression, rows, scope) + ")";
        case Operator::kEqual:
        case Operator::kNotEqual:
            return comparison(expression, rows, scope, only_truth);
        case Operator::kIn:
        case Operator::kNotIn:
            return membership(expression, rows, scope);
        case Operator::kCall:
            if (expression.function == Function::kBound) {
                return "(" + variable_value(expression.arguments[0].variable, rows) +
                       " IS NOT NULL)";
            }
            break;
        default:
            break;
    }
    return call("sparql_test", expression, rows, scope);
}

std::string Translator::comparison(const Expression& expression, Rows& rows, const Scope& scope,
                                   bool only_truth) {
    const Expression* a = &expression.arguments[0];
    const Expression* b = &expression.arguments[1];
    if (is_variable(*b)) std::swap(a, b);
    const bool is_equal = expression.op == Operator::kEqual;
    if (is_variable(*a)) {
        const std::string left = "(" + value(*a, rows, scope);
        if (is_iri(*b)) return left + (is_equal ? " = " : " <> ") + quoted(b->term) + ")";
        // For an unknown datatype, SPARQL raises an error where SQL returns false. With
        // `only_truth`, the caller treats both alike, so SQL's `=` is safe.
        if (is_plain_text(*b) && is_equal && only_truth)
            return left + " = " + quoted(b->term) + ")";
        if (is_variable(*b) && is_equal && only_truth) {
            // The key equality lets the optimizer use a hash join.
            return "(sparql_key" + left + ") = sparql_key(" + value(*b, rows, scope) + ") AND " +
                   call("sparql_test", expression, rows, scope) + ")";
        }
    }
    return call("sparql_test", expression, rows, scope);
}

std::string Translator::membership(const Expression& expression, Rows& rows, const Scope& scope) {
    const auto& arguments = expression.arguments;
    const bool is_plain = arguments.size() > 1 && is_variable(arguments[0]) &&
                          std::all_of(arguments.begin() + 1, arguments.end(), is_iri);
    if (!is_plain) return call("sparql_test", expression, rows, scope);
    std::string sql = "(" + value(arguments[0], rows, scope);
    sql += expression.op == Operator::kIn ? " IN (" : " NOT IN (";
    for (std::size_t i = 1; i < arguments.size(); ++i)
        sql += (i == 1 ? "" : ", ") + quoted(arguments[i].term);
    return sql + "))";
}

/// Translates EXISTS. A group that depends on the outer row only through shared variables is
/// evaluated once and joined. Any other group starts from the outer rows (§18.6: the row's bindings
/// are substituted into the pattern).
std::string Translator::exists(const Expression& expression, Rows& rows, const Scope& scope) {
    const std::string no = expression.op == Operator::kNotExists ? "NOT " : "";
    // Only EXISTS reaches this point, since aggregates have already been replaced with variables.
    DLOG_ASSERT(expression.group != nullptr);
    const bool was_open = std::exchange(is_open_, false);
    Relation inner = group(*expression.group, {.graph = scope.graph});
    const bool is_open = std::exchange(is_open_, was_open);
    if (!is_open) {
        return no + "EXISTS (SELECT 1 FROM (" + inner.sql + ") r WHERE " +
               compatibility(rows.relation(), inner) + ")";
    }
    const Relation start = rows.numbered();
    inner = group(*expression.group, {.graph = scope.graph, .start = &start});
    is_open_ = true;
    const std::string number = column_name(rows.number());
    return "l." + number + " " + no + "IN (SELECT " + number + " FROM (" + inner.sql + "))";
}

}  // namespace dlog::sparql
