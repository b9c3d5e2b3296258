#include "graphs/cypher/evaluator.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/result.h"
#include "graphs/cypher/functions.h"
#include "graphs/cypher/operators.h"

namespace dlog::cypher {

namespace {

/// Sets an error's source position to the expression's, unless it already has one.
template <class T>
Result<T> placed(Result<T> result, const Expression& expression) {
    if (!result && result.error().at == 0) result.error().at = expression.at;
    return result;
}

Value has_labels(const Value& value, const std::vector<std::string>& labels) {
    if (value.kind() == Kind::kNode)
        return Value(std::ranges::all_of(
            labels, [&](const std::string& label) { return value.node()->has_label(label); }));
    if (value.kind() == Kind::kRelationship)
        return Value(std::ranges::find(labels, value.relationship()->type) != labels.end());
    return Value();
}

/// text =~ pattern
Result<Value> match(const Value& text, const Value& pattern, const Environment& environment) {
    if (text.kind() != Kind::kString || pattern.kind() != Kind::kString) return Value();
    if (!environment.matches)
        return fail(Reason::kUnsupported, 0, "regular expressions are not available here");
    const auto is_match = environment.matches(text.text(), pattern.text());
    if (is_match) return Value(*is_match);
    return fail(Reason::kInvalidArgumentValue, 0,
                "\"" + pattern.text() +
                    "\" is not a valid regular expression; use RE2 syntax, without lookaround or "
                    "backreferences");
}

/// Converts a slice bound to an index. A negative bound counts from the end of the list.
std::size_t place_in(std::int64_t at, std::size_t size) {
    const auto most = static_cast<std::int64_t>(size);
    return static_cast<std::size_t>(std::clamp<std::int64_t>(at < 0 ? at + most : at, 0, most));
}

}  // namespace

const Value* Scope::find(std::string_view name) const {
    for (const Scope* scope = this; scope != nullptr; scope = scope->outer)
        for (std::size_t i = 0; i < scope->names.size(); ++i)
            if (scope->names[i] == name) return &scope->values[i];
    return nullptr;
}

Result<Value> Evaluator::evaluate(const Expression& expression, const Scope& scope) {
    // Subqueries re-enter this function, so reset the counters only at the top level.
    if (depth_ == 0) made_ = text_bytes_ = 0;
    ++depth_;
    auto value = compute(expression, scope);
    --depth_;
    return value;
}

Result<bool> Evaluator::holds(const Expression& condition, const Scope& scope) {
    DLOG_TRY_ASSIGN(const Value value, evaluate(condition, scope));
    DLOG_TRY_ASSIGN(const std::optional<bool> truth, placed(truth_of(value), condition));
    return truth == true;
}

Result<void> Evaluator::count_text(std::span<const Value> values, std::size_t& bytes) const {
    for (const Value& value : values) bytes += value.text_bytes();
    if (bytes <= environment_.text_bytes_max) return {};
    return fail(Reason::kLimitExceeded, 0,
                "the query's strings take more than " +
                    std::to_string(environment_.text_bytes_max >> 20U) + " MiB");
}

Result<void> Evaluator::spend(std::size_t elements, const Expression& expression) {
    made_ += elements;
    if (made_ <= kElementsMax) return {};
    return fail(Reason::kLimitExceeded, expression.at,
                "an expression can create at most " + std::to_string(kElementsMax) +
                    " list elements; use UNWIND to produce rows");
}

Result<Value> Evaluator::compute(const Expression& expression, const Scope& scope) {
    look();
    auto value = compute_form(expression, scope);
    const Extent extent = value ? value->extent() : Extent();
    if (extent.depth > kDepthMax || extent.count > kValuesMax)
        value = fail(Reason::kLimitExceeded, expression.at,
                     "the value's lists and maps are too large or nested too deeply");
    return value;
}

Result<Value> Evaluator::compute_form(const Expression& expression, const Scope& scope) {
    switch (expression.form) {
        case Form::kLiteral:
            return expression.literal;
        case Form::kVariable: {
            const Value* const value = scope.find(expression.name);
            if (value != nullptr) return *value;
            return fail(Reason::kUndefinedVariable, expression.at,
                        "undefined variable " + expression.name);
        }
        case Form::kParameter: {
            const Map* const known = environment_.parameters;
            if (known != nullptr)
                if (const auto found = known->find(expression.name); found != known->end())
                    return found->second;
            return fail(Reason::kMissingParameter, expression.at,
                        "the parameter $" + expression.name + " has no value");
        }
        case Form::kOperator:
            return compute_operator(expression, scope);
        case Form::kCall:
            return compute_call(expression, scope);
        case Form::kCase:
            return compute_case(expression, scope);
        case Form::kSlice:
            return compute_slice(expression, scope);
        case Form::kComprehension:
            return compute_comprehension(expression, scope);
        case Form::kQuantifier:
            return compute_quantifier(expression, scope);
        case Form::kReduce:
            return compute_reduce(expression, scope);
        case Form::kExists: {
            if (subqueries_ == nullptr) break;
            DLOG_TRY_ASSIGN(const bool is_found,
                            subqueries_->has_rows(*expression.subquery, scope));
            return Value(is_found);
        }
        case Form::kPatternComprehension: {
            if (subqueries_ == nullptr) break;
            DLOG_TRY_ASSIGN(List all, subqueries_->list_matches(*expression.subquery,
                                                                *expression.parts[0], scope));
            DLOG_TRY(spend(all.size(), expression));
            return Value(std::move(all));
        }
        default:
            return compute_parts(expression, scope);
    }
    return fail(Reason::kUnsupported, expression.at, "a pattern is not allowed here");
}

/// Evaluates the expression forms that need the values of all their subexpressions.
Result<Value> Evaluator::compute_parts(const Expression& expression, const Scope& scope) {
    List parts;
    parts.reserve(expression.parts.size());
    for (const ExpressionPtr& part : expression.parts) {
        DLOG_TRY_ASSIGN(Value value, compute(*part, scope));
        DLOG_TRY(placed(count_text({&value, 1}, text_bytes_), expression));
        parts.push_back(std::move(value));
    }
    switch (expression.form) {
        case Form::kProperty:
            return placed(property_of(parts[0], expression.name), expression);
        case Form::kIndex:
            return placed(element_of(parts[0], parts[1]), expression);
        case Form::kHasLabels:
            return has_labels(parts[0], expression.names);
        case Form::kList:
            DLOG_TRY(spend(parts.size(), expression));
            return Value(std::move(parts));
        case Form::kMap: {
            Map map;
            for (std::size_t i = 0; i < parts.size(); ++i)
                map.insert_or_assign(expression.names[i], std::move(parts[i]));
            return Value(std::move(map));
        }
        default:
            return fail(Reason::kInvalidAggregation, expression.at,
                        "an aggregate is not allowed here");
    }
}

Result<Value> Evaluator::compute_logic(const Expression& expression, const Scope& scope) {
    const auto operand = [&](std::size_t i) -> Result<std::optional<bool>> {
        DLOG_TRY_ASSIGN(const Value value, compute(*expression.parts[i], scope));
        return placed(truth_of(value), expression);
    };
    DLOG_TRY_ASSIGN(const std::optional<bool> left, operand(0));
    const bool decides = expression.op == Operator::kOr;
    if (expression.op != Operator::kXor && left == decides) return Value(decides);
    DLOG_TRY_ASSIGN(const std::optional<bool> right, operand(1));
    if (expression.op == Operator::kXor) return left && right ? Value(*left != *right) : Value();
    if (right == decides) return Value(decides);
    return left && right ? Value(!decides) : Value();
}

Result<Value> Evaluator::compute_operator(const Expression& expression, const Scope& scope) {
    const Operator op = expression.op;
    if (op == Operator::kAnd || op == Operator::kOr || op == Operator::kXor)
        return compute_logic(expression, scope);
    DLOG_TRY_ASSIGN(const Value left, compute(*expression.parts[0], scope));
    switch (op) {
        case Operator::kIsNull:
            return Value(left.is_null());
        case Operator::kIsNotNull:
            return Value(!left.is_null());
        case Operator::kNot: {
            DLOG_TRY_ASSIGN(const std::optional<bool> truth, placed(truth_of(left), expression));
            return truth ? Value(!*truth) : Value();
        }
        case Operator::kMinus:
            if (left.kind() == Kind::kFloat) return Value(-left.number());
            return placed(
                apply(left.kind() == Kind::kDuration ? Operator::kMultiply : Operator::kSubtract,
                      left.kind() == Kind::kDuration ? Value(std::int64_t{-1})
                                                     : Value(std::int64_t{0}),
                      left, environment_.zones),
                expression);
        default:
            break;
    }
    DLOG_TRY_ASSIGN(const Value right, compute(*expression.parts[1], scope));
    if (op == Operator::kMatches) return placed(match(left, right, environment_), expression);
    return placed(apply(op, left, right, environment_.zones), expression);
}

Result<Value> Evaluator::compute_call(const Expression& expression, const Scope& scope) {
    const Function* const function = find_function(expression.name);
    if (function == nullptr)
        return fail(Reason::kUnknownFunction, expression.at,
                    "unknown function " + expression.name + "()");
    List arguments;
    bool has_null = false;
    for (const ExpressionPtr& part : expression.parts) {
        DLOG_TRY_ASSIGN(Value value, compute(*part, scope));
        has_null = has_null || value.is_null();
        arguments.push_back(std::move(value));
    }
    if (has_null && !function->takes_null) return Value();
    auto result = placed(function->call(arguments, environment_), expression);
    if (result && result->kind() == Kind::kList) DLOG_TRY(spend(result->list().size(), expression));
    return result;
}

Result<Value> Evaluator::compute_case(const Expression& expression, const Scope& scope) {
    const auto& parts = expression.parts;
    for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
        DLOG_TRY_ASSIGN(const Value condition, compute(*parts[i], scope));
        if (condition.is_true()) return compute(*parts[i + 1], scope);
    }
    return compute(*parts.back(), scope);
}

Result<Value> Evaluator::compute_slice(const Expression& expression, const Scope& scope) {
    DLOG_TRY_ASSIGN(const Value base, compute(*expression.parts[0], scope));
    std::array<std::optional<std::int64_t>, 2> ends;
    bool has_null = base.is_null();
    for (std::size_t i = 0; i < 2; ++i) {
        if (!expression.parts[i + 1]) continue;
        DLOG_TRY_ASSIGN(const Value end, compute(*expression.parts[i + 1], scope));
        has_null = has_null || end.is_null();
        if (!end.is_null() && end.kind() != Kind::kInteger)
            return fail(Reason::kInvalidArgumentType, expression.at,
                        "slice bounds must be integers");
        if (!end.is_null()) ends.at(i) = end.integer();
    }
    if (has_null) return Value();
    if (base.kind() != Kind::kList)
        return fail(Reason::kInvalidArgumentType, expression.at,
                    "only lists can be sliced, not " + std::string(describe(base.kind())));
    const List& list = base.list();
    const std::size_t from = place_in(ends[0].value_or(0), list.size());
    const std::size_t to = ends[1] ? place_in(*ends[1], list.size()) : list.size();
    if (from >= to) return Value(List());
    const auto begin = list.begin();
    return Value(
        List(begin + static_cast<std::ptrdiff_t>(from), begin + static_cast<std::ptrdiff_t>(to)));
}

Result<Value> Evaluator::compute_comprehension(const Expression& expression, const Scope& scope) {
    DLOG_TRY_ASSIGN(const Value source, compute(*expression.parts[0], scope));
    if (source.is_null()) return Value();
    if (source.kind() != Kind::kList)
        return fail(Reason::kInvalidArgumentType, expression.at,
                    "IN needs a list, not " + std::string(describe(source.kind())));
    List all;
    for (const Value& each : source.list()) {
        const Scope inner{.names = expression.names, .values = {&each, 1}, .outer = &scope};
        DLOG_TRY(spend(1, expression));
        if (expression.parts[1]) {
            DLOG_TRY_ASSIGN(const Value condition, compute(*expression.parts[1], inner));
            if (!condition.is_true()) continue;
        }
        if (expression.parts[2]) {
            DLOG_TRY_ASSIGN(Value mapped, compute(*expression.parts[2], inner));
            DLOG_TRY(placed(count_text({&mapped, 1}, text_bytes_), expression));
            all.push_back(std::move(mapped));
        } else {
            all.push_back(each);
        }
    }
    return Value(std::move(all));
}

Result<Value> Evaluator::compute_quantifier(const Expression& expression, const Scope& scope) {
    DLOG_TRY_ASSIGN(const Value source, compute(*expression.parts[0], scope));
    if (source.is_null()) return Value();
    if (source.kind() != Kind::kList)
        return fail(
            Reason::kInvalidArgumentType, expression.at,
            expression.name + "() needs a list, not " + std::string(describe(source.kind())));
    std::size_t true_count = 0;
    std::size_t unknown_count = 0;
    for (const Value& each : source.list()) {
        const Scope inner{.names = expression.names, .values = {&each, 1}, .outer = &scope};
        DLOG_TRY(spend(1, expression));
        Value condition(true);
        if (expression.parts[1]) {
            DLOG_TRY_ASSIGN(condition, compute(*expression.parts[1], inner));
        }
        DLOG_TRY_ASSIGN(const std::optional<bool> truth, placed(truth_of(condition), expression));
        if (!truth) ++unknown_count;
        if (truth == true) ++true_count;
    }
    const std::size_t false_count = source.list().size() - true_count - unknown_count;
    if (expression.name == "all" && false_count > 0) return Value(false);
    if (expression.name == "any" && true_count > 0) return Value(true);
    if (expression.name == "none" && true_count > 0) return Value(false);
    if (expression.name == "single" && true_count > 1) return Value(false);
    if (unknown_count > 0) return Value();
    if (expression.name == "any") return Value(false);
    return Value(expression.name != "single" || true_count == 1);
}

Result<Value> Evaluator::compute_reduce(const Expression& expression, const Scope& scope) {
    DLOG_TRY_ASSIGN(Value total, compute(*expression.parts[0], scope));
    DLOG_TRY_ASSIGN(const Value source, compute(*expression.parts[1], scope));
    if (source.is_null()) return Value();
    if (source.kind() != Kind::kList)
        return fail(Reason::kInvalidArgumentType, expression.at,
                    "reduce() needs a list, not " + std::string(describe(source.kind())));
    for (const Value& each : source.list()) {
        DLOG_TRY(spend(1, expression));
        const std::array values = {std::move(total), each};
        const Scope inner{.names = expression.names, .values = values, .outer = &scope};
        DLOG_TRY_ASSIGN(total, compute(*expression.parts[2], inner));
    }
    return total;
}

}  // namespace dlog::cypher
