/// Reads SPARQL 1.1 queries and updates: syntax, and the rules on names (SPARQL §18.2, §19.8).
#pragma once

#include <cstddef>
#include <string_view>
#include <variant>

#include "sparql/error.h"
#include "sparql/query.h"

namespace dlog::sparql {

/// The longest text. Only INSERT DATA and VALUES need so much.
inline constexpr std::size_t kTextBytesMost = 16 << 20;
/// Groups, brackets, functions and paths within each other.
inline constexpr int kDepthMost = 48;
/// Triples of patterns and templates, and groups.
inline constexpr int kPatternsMost = 256;
/// Operators, functions and terms of all expressions.
inline constexpr int kExpressionsMost = 4096;
/// Variables with a name. Translating them takes the square of their number.
inline constexpr std::size_t kVariablesMost = 1000;

using Request = std::variant<Query, Update>;

/// `base` is what relative IRIs are relative to, unless the text has a BASE.
[[nodiscard]] Result<Request> parse(std::string_view text, std::string_view base = {});

/// Reads what `expression_text` has written. The variable `?0` is argument 0.
[[nodiscard]] Result<Expression> parse_expression(std::string_view text);

}  // namespace dlog::sparql
