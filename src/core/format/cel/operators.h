/// CEL's operators. No operand is an error. Each charges its work, and returns an error if it does
/// not apply to the operands' types. Internal to this module.
#pragma once

#include <compare>
#include <optional>
#include <span>
#include <string_view>

#include "base/decimal.h"
#include "cel/value.h"

namespace dlog::cel {

/// The cost of formatting or converting a number or a time.
inline constexpr std::uint64_t kConversionSteps = 32;

[[nodiscard]] Value no_overload(std::string_view function, std::span<const Value> arguments,
                                Evaluation& evaluation);

[[nodiscard]] inline bool is_number(Value value) {
    return value.type() >= Type::kInt && value.type() <= Type::kDecimal;
}
[[nodiscard]] double as_nearest_double(Value number, Evaluation& evaluation);
/// Returns nothing for a double that no decimal prints as.
[[nodiscard]] std::optional<Decimal> as_exact_decimal(Value number, Evaluation& evaluation);

/// Returns nothing if the types have no order. Numbers of different types have one.
[[nodiscard]] std::optional<std::partial_ordering> order_of(Value a, Value b,
                                                            Evaluation& evaluation);
[[nodiscard]] Value equals(Value a, Value b, Evaluation& evaluation, int depth = 0);
/// `sign` is one of `+-*/%`.
[[nodiscard]] Value calculate(char sign, Value a, Value b, Evaluation& evaluation);

/// Returns a map in `Form::kPlain`, or an error. Other values are returned unchanged.
[[nodiscard]] Value expand(Value value, Evaluation& evaluation);
/// Checks the types and the uniqueness of the keys.
[[nodiscard]] Value make_map(std::span<const Value> entries, Evaluation& evaluation);
/// `container[key]`
[[nodiscard]] Value element_at(Value container, Value key, Evaluation& evaluation);
/// `element in container`
[[nodiscard]] Value is_in(Value element, Value container, Evaluation& evaluation);

}  // namespace dlog::cel
