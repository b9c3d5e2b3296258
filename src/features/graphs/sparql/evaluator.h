/// Evaluates expressions over RDF terms as defined in SPARQL 1.1 §17. An `Environment` provides
/// random numbers and regular expressions.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "graphs/sparql/query.h"
#include "graphs/sparql/value.h"

namespace dlog::sparql {

class Environment {
  public:
    virtual ~Environment() = default;
    [[nodiscard]] virtual std::uint64_t random() = 0;
    /// Whether the pattern occurs in the text, or nullopt if the pattern is invalid. `flags` are
    /// those of XPath's fn:matches.
    [[nodiscard]] virtual std::optional<bool> matches(std::string_view text,
                                                      std::string_view pattern,
                                                      std::string_view flags) = 0;
    /// XPath's fn:replace.
    [[nodiscard]] virtual std::optional<std::string> replace(std::string_view text,
                                                             std::string_view pattern,
                                                             std::string_view replacement,
                                                             std::string_view flags) = 0;
};

/// An RDF term, or nullopt for an unbound variable.
using Argument = std::optional<std::string_view>;

/// The result may point into `arguments` and `expression`.
[[nodiscard]] Value evaluate(const Expression& expression, std::span<const Argument> arguments,
                             Environment& environment);

/// Implements `=`. Returns nullopt for a type error.
[[nodiscard]] std::optional<bool> is_equal(const Value& a, const Value& b);
/// Implements `<` and `>`. Returns nullopt for a type error. NaN is unordered.
[[nodiscard]] std::optional<std::partial_ordering> compare(const Value& a, const Value& b);

/// Calls a function. None of the arguments may be an error.
[[nodiscard]] Value call(Function function, std::span<const Value> arguments,
                         Environment& environment);
/// Implements casts such as `xsd:integer(...)`. `datatype` is the target type's IRI.
[[nodiscard]] Value cast(const Value& value, std::string_view datatype);

/// Implements +, -, * and /.
[[nodiscard]] Value calculate(Operator op, const Value& a, const Value& b);

/// Returns a string key that sorts like the term does in ORDER BY (§15.1).
[[nodiscard]] std::string order_key(std::string_view term);
/// Returns a join key for SQL. Terms with equal values have the same key, and other terms rarely
/// do.
[[nodiscard]] std::string equality_key(std::string_view term);

/// SUM and AVG over a group's values (§18.5.1). An unbound value makes the result an error.
[[nodiscard]] Value sum_of(std::span<const Argument> terms);
[[nodiscard]] Value average_of(std::span<const Argument> terms);
[[nodiscard]] Value concatenation_of(std::span<const Argument> terms, std::string_view separator);

}  // namespace dlog::sparql
