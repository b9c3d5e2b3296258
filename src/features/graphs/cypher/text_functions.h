/// String functions. Lengths and positions count characters, not bytes.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

using Arguments = std::span<const Value>;

/// The characters that conversion functions strip from both ends of a string.
inline constexpr std::string_view kWhitespace = " \t\r\n\v\f";

[[nodiscard]] std::string reverse_characters(std::string_view text);

// These functions have the signature of `Function::call`.
Result<Value> left(std::span<const Value> all, const Environment& environment);
Result<Value> right(std::span<const Value> all, const Environment& environment);
Result<Value> substring(std::span<const Value> all, const Environment& environment);
Result<Value> replace(std::span<const Value> all, const Environment& environment);
Result<Value> split(std::span<const Value> all, const Environment& environment);
Result<Value> to_lower(std::span<const Value> all, const Environment& environment);
Result<Value> to_upper(std::span<const Value> all, const Environment& environment);
Result<Value> trim(std::span<const Value> all, const Environment& environment);
Result<Value> trim_left(std::span<const Value> all, const Environment& environment);
Result<Value> trim_right(std::span<const Value> all, const Environment& environment);

}  // namespace dlog::cypher
