/// Function signatures and type checking for PromQL.
#pragma once

#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "telemetry/promql/tree.h"

namespace dlog::promql {

struct Signature {
    std::string_view name;
    /// One letter per argument: s (scalar), v (vector), m (matrix) or t (string). The last may be
    /// followed by "?" if it is optional, or by "*" if it may be repeated any number of times.
    std::string_view arguments;
    Type result = Type::kVector;
};

/// All functions that Prometheus has without a feature flag.
[[nodiscard]] std::span<const Signature> signatures();
/// Null if there is no such function.
[[nodiscard]] const Signature* find_signature(std::string_view name);
/// Returns true for a function that Prometheus has only behind a feature flag.
[[nodiscard]] bool is_experimental_function(std::string_view name);

/// Returns the type's name for error messages, such as "instant vector".
[[nodiscard]] std::string type_text(Type type);

[[nodiscard]] std::expected<void, SyntaxError> check_types(const Expr& expr);

}  // namespace dlog::promql
