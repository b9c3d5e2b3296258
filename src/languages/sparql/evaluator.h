/// Evaluates expressions over terms as SPARQL 1.1 defines them (§17). An `Environment`
/// gives it chance and regular expressions.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sparql/query.h"
#include "sparql/value.h"

namespace dlog::sparql {

class Environment {
  public:
    virtual ~Environment() = default;
    [[nodiscard]] virtual std::uint64_t random() = 0;
    /// Whether the pattern is found in the text; nothing if it is no pattern. `flags` are those of
    /// XPath's fn:matches.
    [[nodiscard]] virtual std::optional<bool> matches(std::string_view text,
                                                      std::string_view pattern,
                                                      std::string_view flags) = 0;
    /// XPath's fn:replace.
    [[nodiscard]] virtual std::optional<std::string> replace(std::string_view text,
                                                             std::string_view pattern,
                                                             std::string_view replacement,
                                                             std::string_view flags) = 0;
};

/// A term, or nothing for an unbound variable.
using Argument = std::optional<std::string_view>;

/// The value may point into the arguments and the expression.
[[nodiscard]] Value evaluate(const Expression& expression, std::span<const Argument> arguments,
                             Environment& environment);

/// `=`; nothing for an error.
[[nodiscard]] std::optional<bool> is_equal(const Value& a, const Value& b);
/// `<` and `>`; nothing for an error. NaN is unordered.
[[nodiscard]] std::optional<std::partial_ordering> compare(const Value& a, const Value& b);

/// Calls a function. None of the arguments may be an error.
[[nodiscard]] Value call(Function function, std::span<const Value> arguments,
                         Environment& environment);
/// `xsd:integer(...)` and so on; `datatype` is the type's IRI.
[[nodiscard]] Value cast(const Value& value, std::string_view datatype);

/// +, -, * and /.
[[nodiscard]] Value calculate(Operator op, const Value& a, const Value& b);

/// A text that sorts as ORDER BY sorts the term (§15.1).
[[nodiscard]] std::string order_key(std::string_view term);
/// A text that terms with equal values share. Others seldom do, so that SQL can join by it.
[[nodiscard]] std::string equality_key(std::string_view term);

/// SUM and AVG of a group's values (§18.5.1): one that is missing makes an error.
[[nodiscard]] Value sum_of(std::span<const Argument> terms);
[[nodiscard]] Value average_of(std::span<const Argument> terms);
[[nodiscard]] Value concatenation_of(std::span<const Argument> terms, std::string_view separator);

}  // namespace dlog::sparql
