#include <algorithm>
#include <array>
#include <cmath>
#include <unordered_set>
#include <utility>

#include "base/result.h"
#include "graphs/cypher/functions.h"
#include "graphs/cypher/operators.h"

namespace dlog::cypher {

namespace {

struct Aggregate {
    std::string_view name;
    Type result = Type::kAny;
};
constexpr std::array kAggregates = {
    Aggregate{"avg"},
    Aggregate{"collect", Type::kList},
    Aggregate{"count", Type::kInteger},
    Aggregate{"max"},
    Aggregate{"min"},
    Aggregate{"percentilecont", Type::kFloat},
    Aggregate{"percentiledisc"},
    Aggregate{"stdev", Type::kFloat},
    Aggregate{"stdevp", Type::kFloat},
    Aggregate{"sum"},
};

Result<void> check_numbers(std::string_view name, const List& values) {
    for (const Value& value : values)
        if (!value.is_number())
            return fail(
                Reason::kInvalidArgumentType, 0,
                std::string(name) + "() needs numbers, not " + std::string(describe(value.kind())));
    return {};
}

Result<Value> sum(const List& values) {
    Value total(std::int64_t{0});
    if (!values.empty() && values.front().kind() == Kind::kDuration) total = Value(Duration{});
    for (const Value& value : values) {
        DLOG_TRY_ASSIGN(total, apply(Operator::kAdd, total, value, nullptr));
    }
    return total;
}

/// Returns the percentile given by `argument` (0 to 1). With `is_continuous`, interpolates between
/// the two nearest values.
Result<Value> percentile(List values, const Value& argument, bool is_continuous) {
    if (!argument.is_number() || !(argument.number() >= 0 && argument.number() <= 1))
        return fail(Reason::kNumberOutOfRange, 0, "a percentile must be a number from 0 to 1");
    if (values.empty()) return Value();
    std::ranges::sort(values, [](const Value& a, const Value& b) { return order(a, b) < 0; });
    const double place =
        argument.number() * static_cast<double>(values.size() - (is_continuous ? 1 : 0));
    if (!is_continuous) {
        const auto at = static_cast<std::size_t>(std::ceil(place));
        return values[at == 0 ? 0 : at - 1];
    }
    const auto below = static_cast<std::size_t>(place);
    const double low = values[below].number();
    const double high = values[std::min(below + 1, values.size() - 1)].number();
    return Value(low + (high - low) * (place - static_cast<double>(below)));
}

/// Returns the sample or population standard deviation.
Value deviation(const List& values, bool is_sample) {
    const auto count = static_cast<double>(values.size());
    if (values.size() < (is_sample ? 2 : 1)) return Value(0.0);
    double mean = 0;
    for (const Value& value : values) mean += value.number() / count;
    double squares = 0;
    for (const Value& value : values) squares += (value.number() - mean) * (value.number() - mean);
    return Value(std::sqrt(squares / (count - (is_sample ? 1 : 0))));
}

}  // namespace

bool is_aggregate(std::string_view name) {
    return std::ranges::find(kAggregates, name, &Aggregate::name) != kAggregates.end();
}

Type aggregate_type(std::string_view name) {
    const auto* const found = std::ranges::find(kAggregates, name, &Aggregate::name);
    return found == kAggregates.end() ? Type::kAny : found->result;
}

Result<Value> aggregate(std::string_view name, bool is_distinct, List values,
                        const Value& argument) {
    std::erase_if(values, [](const Value& value) { return value.is_null(); });
    if (is_distinct) {
        std::unordered_set<std::string> seen;
        std::erase_if(values,
                      [&](const Value& value) { return !seen.insert(sort_key(value)).second; });
    }
    if (name == "count") return Value(static_cast<std::int64_t>(values.size()));
    if (name == "collect") return Value(std::move(values));
    if (name == "sum") return sum(values);
    const auto less = [](const Value& a, const Value& b) { return order(a, b) < 0; };
    if (name == "min") return values.empty() ? Value() : *std::ranges::min_element(values, less);
    if (name == "max") return values.empty() ? Value() : *std::ranges::max_element(values, less);
    if (name == "avg") {
        if (values.empty()) return Value();
        DLOG_TRY_ASSIGN(const Value total, sum(values));
        return apply(Operator::kDivide, total, Value(static_cast<double>(values.size())), nullptr);
    }
    DLOG_TRY(check_numbers(name, values));
    if (name == "percentilecont") return percentile(std::move(values), argument, true);
    if (name == "percentiledisc") return percentile(std::move(values), argument, false);
    return deviation(values, name == "stdev");
}

}  // namespace dlog::cypher
