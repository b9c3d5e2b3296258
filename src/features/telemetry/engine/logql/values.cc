#include "telemetry/engine/logql/values.h"

#include <cmath>
#include <cstddef>

#include "base/ascii.h"
#include "base/trim.h"
#include "telemetry/promql/operations.h"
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
    if (is_comparison(sign)) return promql::holds(sign, left, right) ? 1 : 0;
    return promql::arithmetic(sign, left, right);
}

}  // namespace dlog::logql
