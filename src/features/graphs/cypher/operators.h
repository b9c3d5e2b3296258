/// Binary operators, property access (`value.name`) and indexing (`value[index]`).
#pragma once

#include <optional>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/temporal.h"
#include "graphs/cypher/tree.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

// Size limits for the strings and lists that an operator or a function returns.
inline constexpr std::size_t kTextBytesMax = 64 << 20;
inline constexpr std::size_t kListMax = 2'000'000;
[[nodiscard]] std::unexpected<Error> list_too_long();

/// Applies any binary operator except AND, OR, XOR and =~.
[[nodiscard]] Result<Value> apply(Operator op, const Value& left, const Value& right,
                                  const Zones* zones);
/// Returns a condition's truth value, or nullopt for null. Fails for any other non-boolean.
[[nodiscard]] Result<std::optional<bool>> truth_of(const Value& value);

[[nodiscard]] Result<Value> property_of(const Value& value, std::string_view name);
[[nodiscard]] Result<Value> element_of(const Value& value, const Value& index);
/// The properties of a node, a relationship or a map.
[[nodiscard]] Result<const Map*> properties_of(const Value& value);
/// Converts a value to a string for toString() and `+`. Returns nullopt for kinds that have no
/// string form.
[[nodiscard]] std::optional<std::string> text_of(const Value& value);

}  // namespace dlog::cypher
