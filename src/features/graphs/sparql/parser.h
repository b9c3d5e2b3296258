/// Parses SPARQL 1.1 queries and updates, and checks the variable scope rules (SPARQL §18.2,
/// §19.8).
#pragma once

#include <cstddef>
#include <string_view>
#include <variant>

#include "graphs/sparql/error.h"
#include "graphs/sparql/query.h"

namespace dlog::sparql {

/// Maximum request size. Only INSERT DATA and VALUES need this much.
inline constexpr std::size_t kTextBytesMax = 16 << 20;
/// Maximum nesting depth of groups, brackets, function calls and property paths.
inline constexpr int kDepthMax = 48;
/// Maximum total number of groups, triple patterns and template triples.
inline constexpr int kPatternsMax = 256;
/// Maximum total number of operators, function calls and terms in all expressions.
inline constexpr int kExpressionsMax = 4096;
/// Maximum number of named variables. Translation time is quadratic in their number.
inline constexpr std::size_t kVariablesMax = 1000;

using Request = std::variant<Query, Update>;

/// Relative IRIs are resolved against `base`, unless the request has a BASE declaration.
[[nodiscard]] Result<Request> parse(std::string_view text, std::string_view base = {});

/// Parses the output of `expression_text`. The variable `?0` is argument 0.
[[nodiscard]] Result<Expression> parse_expression(std::string_view text);

}  // namespace dlog::sparql
