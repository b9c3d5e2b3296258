/// A compiled schema. Its text is a JSON array of subschemas, of which the first is the root. Each
/// is an object of draft 2020-12's keywords, in which a subschema is written as its index.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "serde/jsonschema/value.h"
#include "strings/pattern/search.h"

namespace dlog::jsonschema {

/// A set of JSON types. The numbers are split into whole ones and the rest.
using Types = std::uint8_t;
inline constexpr Types kNull = 1, kBoolean = 2, kInteger = 4, kFraction = 8, kString = 16,
                       kArray = 32, kObject = 64;
inline constexpr Types kNumber = kInteger | kFraction;
inline constexpr Types kAnyType = 127;

[[nodiscard]] Types type_of(const JsonValue& value);

/// In the order of evaluation: cheap ones first, and last those that depend on the others.
// clang-format off
enum class Keyword : std::uint8_t {
    kType, kConst, kEnum,
    kMinimum, kExclusiveMinimum, kMaximum, kExclusiveMaximum, kMultipleOf,
    kMinLength, kMaxLength, kPattern,
    kMinItems, kMaxItems, kUniqueItems, kPrefixItems, kItems, kContains, kMinContains, kMaxContains,
    kMinProperties, kMaxProperties, kRequired, kDependentRequired, kPropertyNames, kProperties,
    kPatternProperties, kAdditionalProperties, kDependentSchemas,
    kRef, kAllOf, kAnyOf, kOneOf, kNot, kIf, kThen, kElse,
    kUnevaluatedItems, kUnevaluatedProperties,
};
// clang-format on

/// The form of a keyword's operand.
// clang-format off
enum class Shape : std::uint8_t {
    kTypes, kValue, kValues, kNumber, kDivisor, kCount, kFlag, kPattern, kNames, kNamesByName,
    kSchema, kSchemas, kSchemasByName,
};
// clang-format on

struct KeywordInfo {
    std::string_view name;
    Shape shape;
    /// The keyword accepts every instance of another type.
    Types applies_to = kAnyType;
    /// The first draft that has it. 2019-09 is 8, and 2020-12 is 9.
    int draft = 4;
};

/// Indexed by `Keyword`.
[[nodiscard]] std::span<const KeywordInfo> keywords();
[[nodiscard]] const KeywordInfo& info_of(Keyword keyword);
/// Whether the keyword's subschemas apply to the instance itself, rather than to its parts.
[[nodiscard]] constexpr bool is_in_place(Keyword keyword) {
    return keyword >= Keyword::kDependentSchemas && keyword <= Keyword::kElse;
}

/// An index into `Program::nodes`.
using NodeId = std::uint32_t;

struct Pattern {
    pattern::Search search;
    /// The most instructions that RE2 may run for one byte.
    std::size_t width = 0;
};

/// A keyword and its operand. The operand's shape determines which other members are set.
struct Constraint {
    Keyword keyword = Keyword::kType;
    const JsonValue* operand = nullptr;
    /// One for each item of the operand, or one for a single subschema or pattern.
    std::vector<NodeId> schemas = {};
    std::vector<Pattern> patterns = {};
    /// The values of `const` or `enum`, sorted.
    std::vector<const JsonValue*> values = {};
    Number number = {};
    Types types = kAnyType;
    std::size_t pattern_bytes = 0;  ///< the most memory that `patterns` can take

    /// Returns the subschema for a member name, if the shape is kSchemasByName.
    [[nodiscard]] std::optional<NodeId> schema_named(std::string_view name) const;
};

/// Checks the operand's shape, except for subschemas. The error says what is expected.
[[nodiscard]] std::expected<Constraint, std::string> make_constraint(Keyword keyword,
                                                                     const JsonValue& operand);

struct Node {
    /// Sorted by keyword.
    std::vector<Constraint> constraints;

    [[nodiscard]] const Constraint* find(Keyword keyword) const;
};

/// Invariant: no chain of in-place subschemas is a cycle, or longer than `kInPlaceDepthMax`.
struct Program {
    /// The operands point into this.
    JsonValue source;
    std::vector<Node> nodes;
    std::size_t memory_bytes = 0;

    static constexpr int kInPlaceDepthMax = 64;
};

/// Fills an empty program. The error has no final period.
[[nodiscard]] std::expected<void, std::string> load_program(std::string_view text,
                                                            Program& program);

/// Appends the node and, recursively, those of its `$ref` and `allOf`, unless `nodes` has them.
void add_conjuncts(const Program& program, NodeId node, std::vector<NodeId>& nodes);

}  // namespace dlog::jsonschema
