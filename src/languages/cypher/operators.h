/// Operators, and how values give their parts: `value.name`, `value[index]`.
#pragma once

#include <optional>
#include <string_view>

#include "cypher/error.h"
#include "cypher/temporal.h"
#include "cypher/tree.h"
#include "cypher/value.h"

namespace dlog::cypher {

// Limits of strings and lists that an operator or a function makes.
inline constexpr std::size_t kTextBytesMost = 64 << 20;
inline constexpr std::size_t kListMost = 2'000'000;
[[nodiscard]] std::unexpected<Error> list_too_long();

/// All operators with two operands, but for AND, OR, XOR and =~.
[[nodiscard]] Result<Value> apply(Operator op, const Value& left, const Value& right,
                                  const Zones* zones);
/// A condition's value: nothing for null, and an error for what is no boolean.
[[nodiscard]] Result<std::optional<bool>> truth_of(const Value& value);

[[nodiscard]] Result<Value> property_of(const Value& value, std::string_view name);
[[nodiscard]] Result<Value> element_of(const Value& value, const Value& index);
/// The properties of a node, a relationship or a map.
[[nodiscard]] Result<const Map*> properties_of(const Value& value);
/// The text that toString() returns, and that `+` joins with a string. Some kinds have none.
[[nodiscard]] std::optional<std::string> text_of(const Value& value);

}  // namespace dlog::cypher
