#include "cel/operators.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <string>

#include "base/joined.h"
#include "cel/program.h"
#include "cel/times.h"

namespace dlog::cel {

namespace {

/// Equality is recursive, and a chain of `map` calls can nest lists more deeply than its text.
constexpr int kValueDepthMax = 256;

bool is_integer(Value value) {
    return value.is(Type::kInt) || value.is(Type::kUint);
}

bool is_time(Value value) {
    return value.is(Type::kTimestamp) || value.is(Type::kDuration);
}

bool is_lenient(Value value) {
    return value.form() == Value::Form::kLenient;
}

__int128 wide_of(Value integer) {
    return integer.is(Type::kInt) ? __int128{integer.as_int()} : __int128{integer.as_uint()};
}

Value no_operator(std::string_view sign, Value a, Value b, Evaluation& evaluation) {
    return no_overload(sign, std::array{a, b}, evaluation);
}

std::partial_ordering order_of_numbers(Value a, Value b, Evaluation& evaluation) {
    if (is_integer(a) && is_integer(b)) return wide_of(a) <=> wide_of(b);
    if (a.is(Type::kDouble) || b.is(Type::kDouble)) {
        const auto order = as_nearest_double(a, evaluation) <=> as_nearest_double(b, evaluation);
        // Only a decimal is compared more finely than that.
        if (order != 0 || (!a.is(Type::kDecimal) && !b.is(Type::kDecimal))) return order;
    }
    const auto left = as_exact_decimal(a, evaluation);
    const auto right = as_exact_decimal(b, evaluation);
    return left && right ? compare_decimals(*left, *right) : std::strong_ordering::equal;
}

/// Returns false if the map has no such key. `found` may be an error.
bool find_entry(Value map, Value key, Value& found, Evaluation& evaluation) {
    if (map.form() == Value::Form::kObject)
        return key.is(Type::kString) && map.as_object().find(key.text(), found, evaluation);
    const std::span<const Value> entries = map.elements();
    for (std::size_t i = 0; i < entries.size(); i += 2) {
        found = equals(entries[i], key, evaluation);
        if (found.is_error()) return true;
        if (!found.as_bool()) continue;
        found = entries[i + 1];
        return true;
    }
    return false;
}

Value equal_containers(Value a, Value b, Evaluation& evaluation, int depth) {
    if (depth > kValueDepthMax) return Value::error("the values are nested too deeply");
    a = expand(a, evaluation);
    b = expand(b, evaluation);
    if (a.is_error() || b.is_error()) return a.is_error() ? a : b;
    const std::span<const Value> left = a.elements();
    if (left.size() != b.elements().size()) return Value::boolean(false);
    for (std::size_t i = 0; i < left.size(); ++i) {
        Value other = b.elements()[i];
        if (a.is(Type::kMap) && !find_entry(b, left[i++], other, evaluation))
            return Value::boolean(false);
        if (other.is_error()) return other;
        const Value same = equals(left[i], other, evaluation, depth + 1);
        if (same.is_error() || !same.as_bool()) return same;
    }
    return Value::boolean(true);
}

Value calculate_integers(char sign, Value a, Value b) {
    const __int128 left = wide_of(a);
    const __int128 right = wide_of(b);
    if (right == 0 && (sign == '/' || sign == '%')) return Value::error("division by zero");
    __int128 result = 0;
    // The specification makes this remainder overflow with its quotient.
    bool overflows = sign == '%' && left == INT64_MIN && right == -1;
    if (sign == '+') result = left + right;
    if (sign == '-') result = left - right;
    if (sign == '*') overflows = __builtin_mul_overflow(left, right, &result);
    if (sign == '/') result = left / right;
    if (sign == '%') result = left % right;
    const bool has_int = a.is(Type::kInt) || b.is(Type::kInt);
    const bool has_uint = a.is(Type::kUint) || b.is(Type::kUint);
    if (!overflows && has_int && result >= INT64_MIN && result <= INT64_MAX)
        return Value::integer(static_cast<std::int64_t>(result));
    if (!overflows && has_uint && result >= 0 && result <= UINT64_MAX)
        return Value::unsigned_integer(static_cast<std::uint64_t>(result));
    return Value::error("integer overflow");
}

Value calculate_decimals(char sign, Value a, Value b, Evaluation& evaluation) {
    if (sign == '/') return Value::error("a decimal cannot be divided: convert it with double()");
    const auto left = as_exact_decimal(a, evaluation);
    auto right = as_exact_decimal(b, evaluation);
    if (right && sign == '-') right->units = -right->units;
    const auto result = left && right
                            ? (sign == '*' ? multiply_decimals : add_decimals)(*left, *right)
                            : std::nullopt;
    return result ? Value::decimal(evaluation.keep(*result)) : Value::error("decimal overflow");
}

Value calculate_numbers(char sign, Value a, Value b, Evaluation& evaluation) {
    const bool has_decimal = a.is(Type::kDecimal) || b.is(Type::kDecimal);
    const bool mixes = a.type() == b.type() || has_decimal || is_lenient(a) || is_lenient(b);
    if (mixes && is_integer(a) && is_integer(b)) return calculate_integers(sign, a, b);
    if (!mixes || sign == '%') return no_operator({&sign, 1}, a, b, evaluation);
    // As in SQL, `price * 1.1` is exact, but not the product with a floating-point column.
    const auto is_inexact = [](Value v) { return v.is(Type::kDouble) && is_lenient(v); };
    if (has_decimal && !is_inexact(a) && !is_inexact(b))
        return calculate_decimals(sign, a, b, evaluation);
    const double x = as_nearest_double(a, evaluation);
    const double y = as_nearest_double(b, evaluation);
    return Value::real(sign == '+' ? x + y : sign == '-' ? x - y : sign == '*' ? x * y : x / y);
}

Value concatenate(Value a, Value b, Evaluation& evaluation) {
    if (!a.is(Type::kList)) {
        if (!evaluation.charge_bytes(a.text().size() + b.text().size())) return exhausted();
        return Value::view(a.type(), evaluation.join({a.text(), b.text()}));
    }
    const std::size_t size = a.elements().size() + b.elements().size();
    if (!evaluation.charge(size)) return exhausted();
    const std::span<Value> both = evaluation.allocate<Value>(size);
    std::ranges::copy(b.elements(), std::ranges::copy(a.elements(), both.begin()).out);
    return Value::list(both);
}

}  // namespace

Value no_overload(std::string_view function, std::span<const Value> arguments,
                  Evaluation& evaluation) {
    evaluation.charge(kConversionSteps);
    const std::string types =
        joined(arguments, ", ", [](Value value) { return std::string(name_of(value.type())); });
    return Value::error(evaluation.join({"'", function, "' does not apply to (", types, ")"}));
}

double as_nearest_double(Value number, Evaluation& evaluation) {
    if (number.is(Type::kInt)) return static_cast<double>(number.as_int());
    if (number.is(Type::kUint)) return static_cast<double>(number.as_uint());
    if (number.is(Type::kDouble)) return number.as_double();
    evaluation.charge(kConversionSteps);
    return double_of(number.as_decimal());
}

std::optional<Decimal> as_exact_decimal(Value number, Evaluation& evaluation) {
    if (is_integer(number)) return Decimal{.units = wide_of(number)};
    if (number.is(Type::kDecimal)) return number.as_decimal();
    evaluation.charge(kConversionSteps);
    return decimal_of(number.as_double());
}

std::optional<std::partial_ordering> order_of(Value a, Value b, Evaluation& evaluation) {
    if (a.is(Type::kInt) && b.is(Type::kInt)) return a.as_int() <=> b.as_int();
    if (is_number(a) && is_number(b)) return order_of_numbers(a, b, evaluation);
    if (a.type() != b.type()) return std::nullopt;
    if (a.is(Type::kBool)) return a.as_uint() <=> b.as_uint();
    if (is_time(a)) return nanos_of(a) <=> nanos_of(b);
    if (!a.is(Type::kString) && !a.is(Type::kBytes)) return std::nullopt;
    evaluation.charge_bytes(std::min(a.text().size(), b.text().size()));
    return a.text() <=> b.text();
}

Value equals(Value a, Value b, Evaluation& evaluation, int depth) {
    if (!evaluation.charge(1)) return exhausted();
    if (a.is(Type::kString) && b.is(Type::kString) && a.text().size() != b.text().size())
        return Value::boolean(false);
    if (const auto order = order_of(a, b, evaluation)) return Value::boolean(*order == 0);
    if (a.type() != b.type()) return Value::boolean(false);
    if (a.is(Type::kList) || a.is(Type::kMap)) return equal_containers(a, b, evaluation, depth);
    return Value::boolean(a.is(Type::kNull) || a.as_type() == b.as_type());
}

Value calculate(char sign, Value a, Value b, Evaluation& evaluation) {
    if (is_number(a) && is_number(b)) {
        const Value result = calculate_numbers(sign, a, b, evaluation);
        return is_lenient(a) || is_lenient(b) ? result.in(Value::Form::kLenient) : result;
    }
    const bool is_sequence = a.is(Type::kString) || a.is(Type::kBytes) || a.is(Type::kList);
    if (sign == '+' && is_sequence && a.type() == b.type()) return concatenate(a, b, evaluation);
    if (is_time(a) && is_time(b)) {
        const Type type = a.type() == b.type() ? Type::kDuration : Type::kTimestamp;
        evaluation.charge(4);
        if (sign == '+' && (a.is(Type::kDuration) || b.is(Type::kDuration)))
            return time_of(type, nanos_of(a) + nanos_of(b));
        if (sign == '-' && (a.is(Type::kTimestamp) || b.is(Type::kDuration)))
            return time_of(type, nanos_of(a) - nanos_of(b));
    }
    return no_operator({&sign, 1}, a, b, evaluation);
}

Value expand(Value value, Evaluation& evaluation) {
    if (value.form() != Value::Form::kObject) return value;
    const Value keys = value.as_object().keys(evaluation);
    if (keys.is_error()) return keys;
    const std::span<Value> entries = evaluation.allocate<Value>(2 * keys.elements().size());
    for (std::size_t i = 0; const Value key : keys.elements()) {
        Value found;
        (void)value.as_object().find(key.text(), found, evaluation);
        if (!evaluation.charge(1)) return exhausted();
        if (found.is_error()) return found;
        entries[i++] = key;
        entries[i++] = found;
    }
    return Value::map(entries);
}

Value make_map(std::span<const Value> entries, Evaluation& evaluation) {
    for (std::size_t i = 0; i < entries.size(); i += 2) {
        const Value key = entries[i];
        if (!is_integer(key) && !key.is(Type::kString) && !key.is(Type::kBool))
            return error_about("a map key cannot have the type ", name_of(key.type()), evaluation);
        if (Value found; find_entry(Value::map(entries.first(i)), key, found, evaluation))
            return found.is_error() ? found : Value::error("a map key is repeated");
    }
    return Value::map(entries);
}

Value element_at(Value container, Value key, Evaluation& evaluation) {
    if (container.is(Type::kMap)) {
        if (Value found; find_entry(container, key, found, evaluation)) return found;
        if (key.is(Type::kString)) return error_about("no such key: ", key.text(), evaluation);
        return error_about("no such key of type ", name_of(key.type()), evaluation);
    }
    if (container.is(Type::kNull) && key.is(Type::kString))
        return error_about("null has no key ", key.text(), evaluation);
    if (!container.is(Type::kList) || !is_number(key))
        return no_operator("[]", container, key, evaluation);
    const double index = as_nearest_double(key, evaluation);
    const std::span<const Value> elements = container.elements();
    if (index >= 0 && index < static_cast<double>(elements.size()) && index == std::trunc(index))
        return elements[static_cast<std::size_t>(index)];
    return error_about("the list has no index ", to_text(key, evaluation), evaluation);
}

Value is_in(Value element, Value container, Evaluation& evaluation) {
    if (container.form() == Value::Form::kObject && element.is(Type::kString))
        return container.as_object().has(element.text(), evaluation);
    if (container.is(Type::kMap)) {
        Value found;
        if (!find_entry(container, element, found, evaluation)) return Value::boolean(false);
        return found.is_error() ? found : Value::boolean(true);
    }
    if (!container.is(Type::kList)) return no_operator("in", element, container, evaluation);
    for (const Value other : container.elements()) {
        const Value same = equals(element, other, evaluation);
        if (same.is_error() || same.as_bool()) return same;
    }
    return Value::boolean(false);
}

}  // namespace dlog::cel
