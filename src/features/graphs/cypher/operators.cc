#include "graphs/cypher/operators.h"

#include <cmath>
#include <utility>

#include "base/result.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/temporal_functions.h"

namespace dlog::cypher {

namespace {

std::unexpected<Error> wrong_operand_type(std::string message) {
    return fail(Reason::kInvalidArgumentType, 0, std::move(message));
}

std::unexpected<Error> cannot_apply(std::string_view what, const Value& left, const Value& right) {
    return wrong_operand_type("cannot " + std::string(what) + " " +
                              std::string(describe(left.kind())) + " and " +
                              std::string(describe(right.kind())));
}

Result<Value> calculate_integers(Operator op, std::int64_t left, std::int64_t right) {
    std::int64_t result = 0;
    bool is_too_large = false;
    switch (op) {
        case Operator::kAdd:
            is_too_large = __builtin_add_overflow(left, right, &result);
            break;
        case Operator::kSubtract:
            is_too_large = __builtin_sub_overflow(left, right, &result);
            break;
        case Operator::kMultiply:
            is_too_large = __builtin_mul_overflow(left, right, &result);
            break;
        default:
            if (right == 0) return fail(Reason::kNumberOutOfRange, 0, "division by zero");
            is_too_large = right == -1 && left == INT64_MIN;
            if (!is_too_large) result = op == Operator::kDivide ? left / right : left % right;
    }
    if (is_too_large)
        return fail(Reason::kNumberOutOfRange, 0, "the result does not fit in 64 bits");
    return Value(result);
}

Result<Value> calculate(Operator op, const Value& left, const Value& right) {
    if (!left.is_number() || !right.is_number()) return cannot_apply("calculate with", left, right);
    const bool is_whole = left.kind() == Kind::kInteger && right.kind() == Kind::kInteger;
    if (is_whole && op != Operator::kPower)
        return calculate_integers(op, left.integer(), right.integer());
    const double a = left.number();
    const double b = right.number();
    switch (op) {
        case Operator::kAdd:
            return Value(a + b);
        case Operator::kSubtract:
            return Value(a - b);
        case Operator::kMultiply:
            return Value(a * b);
        case Operator::kDivide:
            return Value(a / b);
        case Operator::kModulo:
            return Value(std::fmod(a, b));
        default:
            return Value(std::pow(a, b));
    }
}

Result<Value> join_lists(const Value& left, const Value& right) {
    const auto size = [](const Value& value) {
        return value.kind() == Kind::kList ? value.list().size() : 1;
    };
    if (size(left) + size(right) > kListMax) return list_too_long();
    List all;
    all.reserve(size(left) + size(right));
    for (const Value* const each : {&left, &right}) {
        if (each->kind() == Kind::kList)
            all.insert(all.end(), each->list().begin(), each->list().end());
        else
            all.push_back(*each);
    }
    return Value(std::move(all));
}

Result<Value> join_texts(const Value& left, const Value& right) {
    auto first = text_of(left);
    const auto second = text_of(right);
    if (!first || !second) return cannot_apply("join", left, right);
    if (first->size() + second->size() > kTextBytesMax)
        return fail(Reason::kLimitExceeded, 0, "the string is too long");
    return Value(*std::move(first) + *second);
}

Result<Value> of(Result<Duration> duration) {
    DLOG_TRY_ASSIGN(const Duration value, std::move(duration));
    return Value(value);
}

/// Applies duration arithmetic. Returns nullopt if it does not apply to these operands.
std::optional<Result<Value>> with_duration(Operator op, const Value& left, const Value& right,
                                           const Zones* zones) {
    const bool is_sum = op == Operator::kAdd || op == Operator::kSubtract;
    const int sign = op == Operator::kSubtract ? -1 : 1;
    if (right.kind() == Kind::kDuration) {
        if (left.kind() == Kind::kDuration && is_sum)
            return of(add(left.duration(), right.duration(), sign));
        if (left.kind() == Kind::kTemporal && is_sum) {
            auto sum = add(left.temporal(), right.duration(), sign, zones);
            if (!sum) return std::unexpected(std::move(sum).error());
            return Value(*std::move(sum));
        }
        if (left.is_number() && op == Operator::kMultiply)
            return of(multiply(right.duration(), left.number()));
    }
    if (left.kind() != Kind::kDuration) return std::nullopt;
    if (right.kind() == Kind::kTemporal && op == Operator::kAdd)
        return with_duration(op, right, left, zones);
    if (right.is_number() && op == Operator::kMultiply)
        return of(multiply(left.duration(), right.number()));
    if (right.is_number() && op == Operator::kDivide)
        return of(multiply(left.duration(), 1 / right.number()));
    return std::nullopt;
}

Result<Value> apply_arithmetic(Operator op, const Value& left, const Value& right,
                               const Zones* zones) {
    if (left.is_null() || right.is_null()) return Value();
    if (op == Operator::kAdd) {
        if (left.kind() == Kind::kList || right.kind() == Kind::kList)
            return join_lists(left, right);
        if (left.kind() == Kind::kString || right.kind() == Kind::kString)
            return join_texts(left, right);
    }
    if (auto result = with_duration(op, left, right, zones)) return *std::move(result);
    return calculate(op, left, right);
}

Result<Value> compare_as(Operator op, const Value& left, const Value& right) {
    bool is_unordered = false;
    const auto order = compare(left, right, is_unordered);
    if (!order) return Value();
    if (is_unordered) return Value(false);
    switch (op) {
        case Operator::kLess:
            return Value(*order < 0);
        case Operator::kLessOrEqual:
            return Value(*order <= 0);
        case Operator::kGreater:
            return Value(*order > 0);
        default:
            return Value(*order >= 0);
    }
}

Result<Value> is_in(const Value& value, const Value& list) {
    if (list.is_null()) return Value();
    if (list.kind() != Kind::kList)
        return wrong_operand_type("IN needs a list, not " + std::string(describe(list.kind())));
    std::optional<bool> found = false;
    for (const Value& each : list.list()) {
        const auto is_equal = equals(value, each);
        if (is_equal == true) return Value(true);
        if (!is_equal) found = std::nullopt;
    }
    return Value(found);
}

Value search_text(Operator op, const Value& text, const Value& part) {
    if (text.kind() != Kind::kString || part.kind() != Kind::kString) return Value();
    if (op == Operator::kStartsWith) return Value(text.text().starts_with(part.text()));
    if (op == Operator::kEndsWith) return Value(text.text().ends_with(part.text()));
    return Value(text.text().contains(part.text()));
}

}  // namespace

Result<Value> apply(Operator op, const Value& left, const Value& right, const Zones* zones) {
    switch (op) {
        case Operator::kEqual:
            return Value(equals(left, right));
        case Operator::kNotEqual: {
            const auto is_equal = equals(left, right);
            return is_equal ? Value(!*is_equal) : Value();
        }
        case Operator::kLess:
        case Operator::kLessOrEqual:
        case Operator::kGreater:
        case Operator::kGreaterOrEqual:
            return compare_as(op, left, right);
        case Operator::kIn:
            return is_in(left, right);
        case Operator::kStartsWith:
        case Operator::kEndsWith:
        case Operator::kContains:
            return search_text(op, left, right);
        default:
            return apply_arithmetic(op, left, right, zones);
    }
}

std::unexpected<Error> list_too_long() {
    return fail(Reason::kLimitExceeded, 0,
                "a list can have at most " + std::to_string(kListMax) + " elements");
}

Result<std::optional<bool>> truth_of(const Value& value) {
    if (value.is_null()) return std::nullopt;
    if (value.kind() != Kind::kBoolean)
        return wrong_operand_type("a condition must be a boolean, not " +
                                  std::string(describe(value.kind())));
    return value.boolean();
}

Result<const Map*> properties_of(const Value& value) {
    const auto deleted = [] {
        return fail(Reason::kDeletedEntityAccess, 0,
                    "the node or relationship has been deleted by this query");
    };
    switch (value.kind()) {
        case Kind::kMap:
            return &value.map();
        case Kind::kNode:
            if (value.node()->is_deleted) return deleted();
            return &value.node()->properties;
        case Kind::kRelationship:
            if (value.relationship()->is_deleted) return deleted();
            return &value.relationship()->properties;
        default:
            return wrong_operand_type(std::string(describe(value.kind())) + " has no properties");
    }
}

Result<Value> property_of(const Value& value, std::string_view name) {
    if (value.is_null()) return Value();
    if (value.kind() == Kind::kTemporal) return part_of(value.temporal(), name);
    if (value.kind() == Kind::kDuration) return part_of(value.duration(), name);
    DLOG_TRY_ASSIGN(const Map* const properties, properties_of(value));
    const auto found = properties->find(name);
    return found == properties->end() ? Value() : found->second;
}

Result<Value> element_of(const Value& value, const Value& index) {
    if (value.is_null() || index.is_null()) return Value();
    if (value.kind() == Kind::kList) {
        if (index.kind() != Kind::kInteger)
            return wrong_operand_type("a list index must be an integer, not " +
                                      std::string(describe(index.kind())));
        const auto size = static_cast<std::int64_t>(value.list().size());
        const std::int64_t at = index.integer() < 0 ? index.integer() + size : index.integer();
        return at < 0 || at >= size ? Value() : value.list()[static_cast<std::size_t>(at)];
    }
    DLOG_TRY(properties_of(value));
    if (index.kind() != Kind::kString)
        return fail(Reason::kMapElementAccessByNonString, 0,
                    "a property name must be a string, not " + std::string(describe(index.kind())));
    return property_of(value, index.text());
}

std::optional<std::string> text_of(const Value& value) {
    switch (value.kind()) {
        case Kind::kString:
            return value.text();
        case Kind::kBoolean:
            return value.boolean() ? "true" : "false";
        case Kind::kInteger:
            return std::to_string(value.integer());
        case Kind::kFloat:
            return std::isfinite(value.number()) ? text_of(value.number())
                   : std::isnan(value.number())  ? "NaN"
                   : value.number() > 0          ? "Infinity"
                                                 : "-Infinity";
        case Kind::kTemporal:
            return text_of(value.temporal());
        case Kind::kDuration:
            return text_of(value.duration());
        default:
            return std::nullopt;
    }
}

}  // namespace dlog::cypher
