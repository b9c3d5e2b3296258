#include "telemetry/engine/logql/values.h"

#include <cmath>
#include <cstddef>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/trim.h"
#include "wire/api/times.h"

namespace dlog::logql {

namespace {

std::optional<double> parse_bytes(std::string_view text) {
    const std::string_view digits = text.substr(0, text.find_first_not_of("0123456789."));
    const auto count = api::parse_number(digits);
    std::string unit = lower_ascii(trim(text.substr(digits.size())));
    if (unit.ends_with('b')) unit.pop_back();
    if (!count || unit.empty()) return count;
    const std::size_t power = std::string_view("kmgtpe").find(unit[0]);
    const bool is_binary = unit.size() == 2 && unit[1] == 'i';
    if (power == std::string_view::npos || (unit.size() > 1 && !is_binary)) return std::nullopt;
    return *count * std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(power + 1));
}

}  // namespace

std::optional<double> parse_quantity(std::string_view text, Unit unit) {
    if (unit == Unit::kNumber) return api::parse_number(text);
    if (unit == Unit::kBytes) return parse_bytes(text);
    const auto duration = api::parse_duration(text);
    return duration ? std::optional(duration->seconds()) : std::nullopt;
}

double compute(Operator sign, double left, double right) {
    switch (sign) {
        case Operator::kEqual:
            return left == right ? 1 : 0;
        case Operator::kNotEqual:
            return left != right ? 1 : 0;
        case Operator::kLess:
            return left < right ? 1 : 0;
        case Operator::kLessOrEqual:
            return left <= right ? 1 : 0;
        case Operator::kGreater:
            return left > right ? 1 : 0;
        case Operator::kGreaterOrEqual:
            return left >= right ? 1 : 0;
        case Operator::kAdd:
            return left + right;
        case Operator::kSubtract:
            return left - right;
        case Operator::kMultiply:
            return left * right;
        case Operator::kDivide:
            return left / right;
        case Operator::kModulo:
            return std::fmod(left, right);
        case Operator::kPower:
            return std::pow(left, right);
        default:
            DLOG_UNREACHABLE();
    }
}

}  // namespace dlog::logql
