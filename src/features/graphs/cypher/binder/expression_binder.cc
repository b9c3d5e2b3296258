#include <algorithm>
#include <utility>

#include "base/result.h"
#include "graphs/cypher/binder/binder_state.h"
#include "graphs/cypher/functions.h"

namespace dlog::cypher {

namespace {

/// Whether a value of `type` can have one of the `accepted` types.
bool may_be(Type type, Types accepted) {
    return type == Type::kAny || (accepted & types({type})) != 0;
}

constexpr Types kTimes = types({Type::kDate, Type::kTemporal, Type::kDuration});

Type type_of(const Value& value) {
    switch (value.kind()) {
        case Kind::kBoolean:
            return Type::kBoolean;
        case Kind::kInteger:
            return Type::kInteger;
        case Kind::kFloat:
            return Type::kFloat;
        case Kind::kString:
            return Type::kString;
        case Kind::kList:
            return Type::kList;
        case Kind::kMap:
            return Type::kMap;
        default:
            return Type::kAny;
    }
}

Result<Type> type_of_sum(const Expression& sum, Type left, Type right) {
    const Operator op = sum.op;
    const bool joins = op == Operator::kAdd;
    const Types accepted =
        static_cast<Types>(types({Type::kInteger, Type::kFloat}) | kTimes |
                           (joins ? types({Type::kString, Type::kList, Type::kBoolean}) : 0));
    const bool has_list = joins && (left == Type::kList || right == Type::kList);
    if (has_list) return Type::kList;
    if (!may_be(left, accepted) || !may_be(right, accepted))
        return wrong_type(sum.at, "invalid operand type for this operator");
    if (left == Type::kAny || right == Type::kAny) return Type::kAny;
    if (joins && (left == Type::kString || right == Type::kString)) return Type::kString;
    if (op == Operator::kPower) return Type::kFloat;
    const auto is_number = [](Type type) { return type == Type::kInteger || type == Type::kFloat; };
    if (!is_number(left) || !is_number(right)) return Type::kAny;
    return left == Type::kInteger && right == Type::kInteger ? Type::kInteger : Type::kFloat;
}

}  // namespace

std::unexpected<Error> wrong_type(std::uint32_t at, std::string_view what) {
    return fail(Reason::kInvalidArgumentType, at, std::string(what));
}

bool is_same(const Expression& left, const Expression& right) {
    if (left.form != right.form || left.op != right.op || left.name != right.name ||
        left.names != right.names || left.is_distinct != right.is_distinct ||
        left.parts.size() != right.parts.size() || left.subquery != right.subquery)
        return false;
    if (left.form == Form::kLiteral)
        return left.literal.kind() == right.literal.kind() &&
               order(left.literal, right.literal) == 0;
    return std::ranges::equal(left.parts, right.parts, [](const auto& a, const auto& b) {
        return a == nullptr || b == nullptr ? a == b : is_same(*a, *b);
    });
}

bool has_aggregate(const Expression& expression) {
    if (expression.form == Form::kCountAll) return true;
    if (expression.form == Form::kCall && is_aggregate(expression.name)) return true;
    return std::ranges::any_of(expression.parts, [](const ExpressionPtr& part) {
        return part != nullptr && has_aggregate(*part);
    });
}

Result<Type> Binder::bind(ExpressionPtr& expression, const Place& place) {
    is_constant_ = true;
    DLOG_TRY_ASSIGN(const Type type, check(expression, place));
    if (!is_constant_) return type;
    // Report only type errors here. Other errors may be in a branch that never runs.
    const auto value = Evaluator(environment_).evaluate(*expression, Scope());
    if (!value && value.error().reason == Reason::kInvalidArgumentType)
        return std::unexpected(value.error());
    return type;
}

Result<void> Binder::bind_condition(ExpressionPtr& expression, const Variables& variables) {
    if (!expression) return {};
    DLOG_TRY_ASSIGN(const Type type,
                    bind(expression, {.variables = variables, .is_condition = true}));
    if (!may_be(type, types({Type::kBoolean})))
        return wrong_type(expression->at, "a condition must be a boolean");
    return {};
}

/// Checks one subexpression. AST nodes are immutable, so `whole` is replaced if binding a subquery
/// changes the subexpression.
Result<Type> Binder::check_part(ExpressionPtr& whole, std::size_t index, const Place& place) {
    ExpressionPtr part = whole->parts[index];
    DLOG_TRY_ASSIGN(const Type type, check(part, place));
    if (part != whole->parts[index]) {
        Expression changed = *whole;
        changed.parts[index] = std::move(part);
        whole = make_expression(std::move(changed));
    }
    return type;
}

Result<std::vector<Type>> Binder::check_parts(ExpressionPtr& whole, const Place& place) {
    std::vector<Type> all;
    for (std::size_t i = 0; i < whole->parts.size(); ++i) {
        all.push_back(Type::kAny);
        if (!whole->parts[i]) continue;
        DLOG_TRY_ASSIGN(all.back(), check_part(whole, i, place));
    }
    return all;
}

Result<Type> Binder::check(ExpressionPtr& expression, const Place& place) {
    Place inner = place;
    inner.is_condition = false;
    const std::uint32_t at = expression->at;
    switch (expression->form) {
        case Form::kLiteral:
            return type_of(expression->literal);
        case Form::kParameter:
            is_constant_ = false;
            if (environment_.parameters != nullptr &&
                !environment_.parameters->contains(expression->name))
                return fail(Reason::kMissingParameter, at,
                            "the parameter $" + expression->name + " has no value");
            return Type::kAny;
        case Form::kVariable:
            return check_variable(*expression, place);
        case Form::kOperator:
            return check_operator(expression, place);
        case Form::kCall:
        case Form::kCountAll:
            return check_call(expression, inner);
        case Form::kComprehension:
        case Form::kQuantifier:
        case Form::kReduce:
            return check_loop(expression, inner);
        case Form::kExists:
        case Form::kPatternComprehension:
            return check_subquery(expression, place);
        default:
            break;
    }
    DLOG_TRY_ASSIGN(const std::vector<Type> parts, check_parts(expression, inner));
    switch (expression->form) {
        case Form::kProperty:
            if (!may_be(parts[0], static_cast<Types>(kElements | kTimes)))
                return wrong_type(
                    at, "only nodes, relationships, maps and temporal values have properties");
            return Type::kAny;
        case Form::kHasLabels:
            if (!may_be(parts[0], types({Type::kNode, Type::kRelationship})))
                return wrong_type(at, "only nodes have labels");
            return Type::kBoolean;
        case Form::kIndex:
            if (!may_be(parts[0], static_cast<Types>(kElements | types({Type::kList}))))
                return wrong_type(at, "only lists and maps can be indexed");
            return Type::kAny;
        case Form::kSlice:
        case Form::kList:
            return Type::kList;
        case Form::kMap:
            return Type::kMap;
        default: {  // CASE has a known type only if all branches agree
            const Type type = parts.back();
            for (std::size_t i = 1; i < parts.size(); i += 2)
                if (parts[i] != type) return Type::kAny;
            return type;
        }
    }
}

Result<Type> Binder::check_variable(const Expression& expression, const Place& place) {
    const auto found = place.variables.find(expression.name);
    if (found == place.variables.end())
        return fail(Reason::kUndefinedVariable, expression.at,
                    "variable " + expression.name + " is not defined");
    if (!local_.contains(expression.name)) is_constant_ = false;
    return found->second;
}

Result<Type> Binder::check_operator(ExpressionPtr& expression, const Place& place) {
    const Operator op = expression->op;
    const bool is_logic =
        op == Operator::kAnd || op == Operator::kOr || op == Operator::kXor || op == Operator::kNot;
    Place inner = place;
    inner.is_condition = place.is_condition && is_logic;
    DLOG_TRY_ASSIGN(const std::vector<Type> parts, check_parts(expression, inner));
    if (is_logic) {
        for (const Type part : parts)
            if (!may_be(part, types({Type::kBoolean})))
                return wrong_type(expression->at, "AND, OR, XOR and NOT take booleans");
        return Type::kBoolean;
    }
    if (op == Operator::kIn && !may_be(parts[1], types({Type::kList})))
        return wrong_type(expression->at, "IN needs a list");
    if (op == Operator::kMinus) return parts[0];
    if (op < Operator::kAdd) return Type::kBoolean;
    return type_of_sum(*expression, parts[0], parts[1]);
}

Result<Type> Binder::check_aggregate(ExpressionPtr& expression, const Place& place) {
    const std::uint32_t at = expression->at;
    if (place.is_in_aggregate)
        return fail(Reason::kNestedAggregation, at, "aggregates cannot be nested");
    if (!place.takes_aggregates)
        return fail(Reason::kInvalidAggregation, at,
                    "aggregates are allowed only in WITH and RETURN, outside comprehensions");
    is_constant_ = false;
    if (expression->form == Form::kCountAll) return Type::kInteger;
    const bool has_second = expression->name.starts_with("percentile");
    if (expression->parts.size() != (has_second ? 2 : 1))
        return fail(Reason::kInvalidNumberOfArguments, at,
                    expression->name + "() takes " + (has_second ? "2 arguments" : "1 argument"));
    Place inner = place;
    inner.is_in_aggregate = true;
    DLOG_TRY(check_parts(expression, inner));
    return aggregate_type(expression->name);
}

Result<Type> Binder::check_call(ExpressionPtr& expression, const Place& place) {
    if (expression->form == Form::kCountAll || is_aggregate(expression->name))
        return check_aggregate(expression, place);
    const std::uint32_t at = expression->at;
    const Function* const function = find_function(expression->name);
    if (function == nullptr)
        return fail(Reason::kUnknownFunction, at, "unknown function " + expression->name + "()");
    const std::size_t count = expression->parts.size();
    if (count < function->least || count > function->most)
        return fail(
            Reason::kInvalidNumberOfArguments, at,
            expression->name +
                (count < function->least ? "() takes at least " + std::to_string(function->least)
                                         : "() takes at most " + std::to_string(function->most)) +
                " arguments");
    if (expression->name == "rand") {
        is_constant_ = false;
        if (place.is_in_aggregate)
            return fail(Reason::kNonConstantExpression, at,
                        "rand() is not allowed in an aggregate");
    }
    DLOG_TRY_ASSIGN(const std::vector<Type> parts, check_parts(expression, place));
    if (function->accepts != 0 && !may_be(parts[0], function->accepts))
        return wrong_type(at, expression->name + "() does not accept this argument type");
    return function->result;
}

/// Checks a comprehension, a quantifier or reduce(). Its local variables are in scope in only some
/// of its subexpressions.
Result<Type> Binder::check_loop(ExpressionPtr& expression, const Place& place) {
    const std::size_t first = first_scoped_part(*expression);
    for (std::size_t i = 0; i < first; ++i) {
        DLOG_TRY_ASSIGN(const Type type, check_part(expression, i, place));
        if (i + 1 == first && !may_be(type, types({Type::kList})))
            return wrong_type(expression->at, "IN needs a list");
    }
    Variables variables = place.variables;
    std::vector<std::string> added;
    for (const std::string& name : expression->names) {
        variables.insert_or_assign(name, Type::kAny);
        if (local_.insert(name).second) added.push_back(name);
    }
    for (std::size_t i = first; i < expression->parts.size(); ++i) {
        const bool is_condition = i == 1;
        if (expression->parts[i])
            DLOG_TRY(
                check_part(expression, i, {.variables = variables, .is_condition = is_condition}));
    }
    for (const std::string& name : added) local_.erase(name);
    if (expression->form == Form::kReduce) return Type::kAny;
    return expression->form == Form::kQuantifier ? Type::kBoolean : Type::kList;
}

Result<Type> Binder::check_subquery(ExpressionPtr& expression, const Place& place) {
    if (expression->is_bare_pattern) {
        if (!place.is_condition)
            return fail(
                Reason::kUnexpectedSyntax, expression->at,
                "a pattern is allowed only as a condition, in exists() or in [pattern | value]");
        const auto& match = std::get<Match>(expression->subquery->parts[0][0].what);
        const auto check_name = [&](const std::string& name, std::uint32_t at) -> Result<void> {
            if (!is_named(name) || place.variables.contains(name)) return {};
            return fail(Reason::kUndefinedVariable, at,
                        "variable " + name +
                            " is not defined, and a pattern predicate cannot introduce it");
        };
        for (const NodePattern& node : match.paths[0].nodes)
            DLOG_TRY(check_name(node.variable, node.at));
        for (const RelationshipPattern& each : match.paths[0].relationships)
            DLOG_TRY(check_name(each.variable, each.at));
    }
    Expression changed = *expression;
    Query query = *expression->subquery;
    DLOG_TRY(bind_query(query, place.variables, true));
    if (expression->form == Form::kPatternComprehension) {
        // The pattern's variables are in scope in the projected value.
        Variables variables = place.variables;
        const PathPattern& path = std::get<Match>(query.parts[0][0].what).paths[0];
        for (const NodePattern& node : path.nodes) variables.emplace(node.variable, Type::kNode);
        for (const RelationshipPattern& each : path.relationships)
            variables.emplace(each.variable, each.hops ? Type::kList : Type::kRelationship);
        if (!path.variable.empty()) variables.emplace(path.variable, Type::kPath);
        DLOG_TRY(check(changed.parts[0], {.variables = variables}));
    }
    changed.subquery = std::make_shared<const Query>(std::move(query));
    expression = make_expression(std::move(changed));
    is_constant_ = false;
    return expression->form == Form::kExists ? Type::kBoolean : Type::kList;
}

}  // namespace dlog::cypher
