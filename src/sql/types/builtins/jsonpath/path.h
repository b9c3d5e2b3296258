/// The AST of a JSONPath query (RFC 9535).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace dlog::jsonpath {

struct Condition;

struct Name {
    std::string text;
};
struct Wildcard {};
/// Counts from the end of the array if it is negative.
struct Index {
    std::int64_t value = 0;
};
/// An array slice, like Python's `[start:end:step]` (RFC 9535 §2.3.4).
struct Slice {
    std::optional<std::int64_t> start;
    std::optional<std::int64_t> end;
    std::int64_t step = 1;
};
/// The members or elements for which the condition holds.
struct Filter {
    std::shared_ptr<const Condition> condition;
};
using Selector = std::variant<Name, Wildcard, Index, Slice, Filter>;

struct Segment {
    /// A descendant segment (`..`) selects from a value and all its descendants.
    bool is_descendant = false;
    std::vector<Selector> selectors;
};

struct Query {
    /// Begins at the value that a filter tests (`@`), not at the document's root (`$`).
    bool is_relative = false;
    /// Selects one value at most (RFC 9535 §2.3.5.1).
    bool is_singular = true;
    std::vector<Segment> segments;
};

/// `monostate` is null. Integers that fit in 64 bits are exact.
using Literal = std::variant<std::monostate, bool, std::int64_t, double, std::string>;

enum class Function : std::uint8_t { kLength, kCount, kMatch, kSearch, kValue };

struct Operand;
struct Call {
    Function function = Function::kLength;
    std::vector<Operand> arguments;
};
/// An operand of a comparison, a test or a function call.
struct Operand {
    std::variant<Literal, Query, Call> value;
};

enum class Relation : std::uint8_t {
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
};
struct Comparison {
    Operand left;
    Relation relation = Relation::kEqual;
    Operand right;
};
/// Conditions joined by `||` or by `&&`.
struct Junction {
    bool is_any = false;  ///< `||`
    std::vector<Condition> parts;
};
struct Condition {
    bool is_negated = false;
    /// A lone operand is true if its query selects at least one node, or if its function returns
    /// true.
    std::variant<Operand, Comparison, Junction> test;
};

}  // namespace dlog::jsonpath
