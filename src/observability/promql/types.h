/// The types of functions, and the check that a tree keeps them.
#pragma once

#include <cstddef>
#include <expected>
#include <span>
#include <string>
#include <string_view>

#include "promql/tree.h"

namespace dlog::promql {

struct Signature {
    std::string_view name;
    /// A letter for each argument: scalar, vector, matrix or text. The last may be followed by "?"
    /// if it is optional, or by "*" if it may be given any number of times.
    std::string_view arguments;
    Type result = Type::kVector;
};

/// All functions that Prometheus has without a feature flag.
[[nodiscard]] std::span<const Signature> signatures();
/// Null if there is no such function.
[[nodiscard]] const Signature* find_signature(std::string_view name);
/// Returns true for a function that Prometheus has only behind a feature flag.
[[nodiscard]] bool is_experimental_function(std::string_view name);

/// "instant vector"
[[nodiscard]] std::string type_text(Type type);

[[nodiscard]] std::expected<void, SyntaxError> check_types(const Expr& expr);

}  // namespace dlog::promql
