/// The scalar and aggregate functions of openCypher.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string_view>

#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/tree.h"
#include "graphs/cypher/value.h"

namespace dlog::cypher {

/// A bit set of types. The empty set means any type.
using Types = std::uint16_t;
[[nodiscard]] constexpr Types types(std::initializer_list<Type> all) {
    Types set = 0;
    for (const Type type : all) set = static_cast<Types>(set | (1U << static_cast<unsigned>(type)));
    return set;
}

/// The types that have properties.
inline constexpr Types kElements = types({Type::kNode, Type::kRelationship, Type::kMap});

struct Function {
    std::string_view name;   ///< lowercase
    std::uint8_t least = 1;  ///< minimum number of arguments
    std::uint8_t most = 1;
    Type result = Type::kAny;
    /// The types that the first argument may have.
    Types accepts = 0;
    /// Whether the function is called when an argument is null. If false, the result is null.
    bool takes_null = false;
    Result<Value> (*call)(std::span<const Value> arguments,
                          const Environment& environment) = nullptr;
};

/// Returns null if there is no such function.
[[nodiscard]] const Function* find_function(std::string_view name);

[[nodiscard]] bool is_aggregate(std::string_view name);
[[nodiscard]] Type aggregate_type(std::string_view name);
/// Aggregates the values of one group, which may include nulls. `argument` is the second argument
/// of the percentile functions.
[[nodiscard]] Result<Value> aggregate(std::string_view name, bool is_distinct, List values,
                                      const Value& argument);

}  // namespace dlog::cypher
