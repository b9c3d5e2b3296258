#include "graphs/sparql/evaluator.h"

#include <algorithm>
#include <bit>
#include <cmath>

#include "base/hex.h"
#include "graphs/sparql/date_time.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

namespace {

Value truth_value(std::optional<bool> truth) {
    return truth ? boolean_value(*truth) : Value();
}

std::optional<bool> negated(std::optional<bool> truth) {
    return truth ? std::optional(!*truth) : std::nullopt;
}

std::partial_ordering compare_numbers(const Value& a, const Value& b) {
    const ValueKind kind = std::max(a.kind, b.kind);
    if (kind == ValueKind::kInteger) return a.integer <=> b.integer;
    if (kind == ValueKind::kDecimal) return decimal_of(a) <=> decimal_of(b);
    return number_of(a) <=> number_of(b);
}

std::optional<std::partial_ordering> compare_dates(const Value& a, const Value& b) {
    const bool is_date = a.kind == ValueKind::kDate;
    const auto first = parse_moment(lexical_text(a), is_date);
    const auto second = parse_moment(lexical_text(b), is_date);
    if (!first || !second) return std::nullopt;
    return compare(*first, *second);
}

/// Evaluates an expression for one row.
class Evaluation {
  public:
    Evaluation(std::span<const Argument> arguments, Environment& environment)
        : arguments_(arguments), environment_(environment) {}

    // NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth.
    Value evaluate(const Expression& expression) {
        switch (expression.op) {
            case Operator::kTerm:
                return read_value(expression.term);
            case Operator::kVariable:
                return argument(expression.variable);
            case Operator::kOr:
            case Operator::kAnd:
                return truth_value(join(expression));
            case Operator::kNot:
                return truth_value(negated(truth(expression.arguments[0])));
            case Operator::kEqual:
            case Operator::kNotEqual:
            case Operator::kLess:
            case Operator::kGreater:
            case Operator::kLessOrEqual:
            case Operator::kGreaterOrEqual:
                return truth_value(relate(expression));
            case Operator::kIn:
            case Operator::kNotIn:
                return truth_value(find(expression));
            case Operator::kNegate:
                return calculate(Operator::kSubtract, integer_value(0),
                                 evaluate(expression.arguments[0]));
            case Operator::kCall:
                return call_function(expression);
            case Operator::kCast:
                if (expression.arguments.size() != 1) return {};
                return cast(
                    evaluate(expression.arguments[0]),
                    std::string_view(expression.term).substr(1, expression.term.size() - 2));
            case Operator::kAdd:
            case Operator::kSubtract:
            case Operator::kMultiply:
            case Operator::kDivide:
                return calculate(expression.op, evaluate(expression.arguments[0]),
                                 evaluate(expression.arguments[1]));
            default:
                return {};  // `expression_text` emits no other operators
        }
    }

    std::optional<bool> truth(const Expression& expression) {
        return truth_of(evaluate(expression));
    }

  private:
    Value argument(int number) const {
        const auto index = static_cast<std::size_t>(number);
        if (index >= arguments_.size() || !arguments_[index]) return {};
        return read_value(*arguments_[index]);
    }

    /// Evaluates && and ||. An error propagates only if no other operand decides the result
    /// (§17.2).
    std::optional<bool> join(const Expression& expression) {
        const bool decisive = expression.op == Operator::kOr;
        bool has_error = false;
        for (const Expression& part : expression.arguments) {
            const auto found = truth(part);
            if (found == decisive) return decisive;
            has_error = has_error || !found;
        }
        return has_error ? std::nullopt : std::optional(!decisive);
    }

    std::optional<bool> relate(const Expression& expression) {
        const Value a = evaluate(expression.arguments[0]);
        const Value b = evaluate(expression.arguments[1]);
        if (expression.op == Operator::kEqual) return is_equal(a, b);
        if (expression.op == Operator::kNotEqual) return negated(is_equal(a, b));
        const auto order = compare(a, b);
        if (!order) return std::nullopt;
        switch (expression.op) {
            case Operator::kLess:
                return *order < 0;
            case Operator::kGreater:
                return *order > 0;
            case Operator::kLessOrEqual:
                return *order <= 0;
            default:
                return *order >= 0;
        }
    }

    std::optional<bool> find(const Expression& expression) {
        const bool is_wanted = expression.op == Operator::kIn;
        const Value value = evaluate(expression.arguments[0]);
        bool has_error = false;
        for (const Expression& candidate : std::span(expression.arguments).subspan(1)) {
            const auto is_same = is_equal(value, evaluate(candidate));
            if (is_same == true) return is_wanted;
            has_error = has_error || !is_same;
        }
        return has_error ? std::nullopt : std::optional(!is_wanted);
    }

    Value call_function(const Expression& expression) {
        const std::span<const Expression> parts = expression.arguments;
        if (expression.function == Function::kCoalesce) {
            for (const Expression& part : parts) {
                if (Value value = evaluate(part); !value.is_error()) return value;
            }
            return {};
        }
        if (expression.function == Function::kIf) {
            const auto condition = truth(parts[0]);
            return condition ? evaluate(parts[*condition ? 1 : 2]) : Value();
        }
        std::vector<Value> values;
        values.reserve(parts.size());
        for (const Expression& part : parts) {
            values.push_back(evaluate(part));
            if (!values.back().is_error()) continue;
            return expression.function == Function::kBound ? boolean_value(false) : Value();
        }
        return call(expression.function, values, environment_);
    }

    std::span<const Argument> arguments_;
    Environment& environment_;
};

/// Encodes a number as hex digits that sort in numeric order.
std::string sorted_digits(double number) {
    constexpr std::uint64_t kSign = std::uint64_t{1} << 63U;
    if (number == 0) number = 0;  // normalize -0
    const auto bits = std::bit_cast<std::uint64_t>(number);
    const std::uint64_t sorted = (bits & kSign) != 0 ? ~bits : bits | kSign;
    return hex(sorted, 16);
}

double moment_number(const Value& value) {
    const auto moment = parse_moment(lexical_text(value), value.kind == ValueKind::kDate);
    return moment ? seconds_of(*moment).number() : 0;
}

}  // namespace

Value evaluate(const Expression& expression, std::span<const Argument> arguments,
               Environment& environment) {
    return Evaluation(arguments, environment).evaluate(expression);
}

std::optional<bool> is_equal(const Value& a, const Value& b) {
    if (a.is_error() || b.is_error()) return std::nullopt;
    if (a.is_number() && b.is_number()) return compare_numbers(a, b) == 0;
    if (a.kind == ValueKind::kOther || b.kind == ValueKind::kOther) {
        const bool has_language =
            a.kind == ValueKind::kLanguageText || b.kind == ValueKind::kLanguageText;
        if (!a.is_literal() || !b.is_literal() || has_language) return false;
        // Different literals of unknown datatypes may still have equal values, so that is an error.
        return term_of(a) == term_of(b) ? std::optional(true) : std::nullopt;
    }
    if (a.kind != b.kind) return false;
    switch (a.kind) {
        case ValueKind::kBoolean:
            return a.integer == b.integer;
        case ValueKind::kDateTime:
        case ValueKind::kDate: {
            const auto order = compare_dates(a, b);
            return order ? std::optional(*order == 0) : std::nullopt;
        }
        case ValueKind::kLanguageText:
            return lexical_text(a) == lexical_text(b) && language_of(a) == language_of(b);
        default:
            return lexical_text(a) == lexical_text(b);
    }
}

std::optional<std::partial_ordering> compare(const Value& a, const Value& b) {
    if (a.is_number() && b.is_number()) return compare_numbers(a, b);
    if (a.kind != b.kind) return std::nullopt;
    switch (a.kind) {
        case ValueKind::kBoolean:
            return a.integer <=> b.integer;
        case ValueKind::kDateTime:
        case ValueKind::kDate:
            return compare_dates(a, b);
        case ValueKind::kText:
            return lexical_text(a) <=> lexical_text(b);
        default:
            return std::nullopt;
    }
}

std::string order_key(std::string_view term) {
    const Value value = read_value(term);
    const std::string text = value.is_number() ? std::string() : lexical_text(value);
    if (value.is_number()) return "30" + sorted_digits(number_of(value));
    switch (value.kind) {
        case ValueKind::kError:
            return std::string(term);
        case ValueKind::kBlank:
            return "1" + text;
        case ValueKind::kIri:
            return "2" + text;
        case ValueKind::kBoolean:
            return value.integer == 0 ? "310" : "311";
        case ValueKind::kDateTime:
        case ValueKind::kDate:
            return "32" + sorted_digits(moment_number(value));
        case ValueKind::kText:
            return "33" + text;
        case ValueKind::kLanguageText:
            // Sorts together with simple literals. The language tag only breaks ties.
            return "33" + text + "\x01" + language_of(value);
        default:
            return "34" + text + "^^" + datatype_of(value);
    }
}

std::string equality_key(std::string_view term) {
    const Value value = read_value(term);
    if (value.is_number()) return sorted_digits(number_of(value));
    if (value.kind == ValueKind::kBoolean) return value.integer == 0 ? "false" : "true";
    if (value.kind == ValueKind::kDateTime || value.kind == ValueKind::kDate) {
        // Equal times can be written differently, with or without a zone, so all dates and times
        // share one join key.
        return "time";
    }
    return std::string(term);
}

Value sum_of(std::span<const Argument> terms) {
    Value sum = integer_value(0);
    for (const Argument& term : terms) {
        if (!term) return {};
        sum = calculate(Operator::kAdd, sum, read_value(*term));
        if (sum.is_error()) return sum;
    }
    return sum;
}

Value average_of(std::span<const Argument> terms) {
    if (terms.empty()) return integer_value(0);
    return calculate(Operator::kDivide, sum_of(terms),
                     integer_value(static_cast<std::int64_t>(terms.size())));
}

Value concatenation_of(std::span<const Argument> terms, std::string_view separator) {
    std::string text;
    for (const Argument& term : terms) {
        const Value value = term ? read_value(*term) : Value();
        if (value.is_error() || value.kind == ValueKind::kBlank) return {};
        if (&term != terms.data()) text += separator;
        text += lexical_text(value);
    }
    return text_value(std::move(text));
}

}  // namespace dlog::sparql
