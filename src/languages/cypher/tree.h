/// The tree of a query, as `parse` reads it and `bind` completes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cypher/value.h"

namespace dlog::cypher {

enum class Operator : std::uint8_t {
    // With one operand.
    kNot,
    kMinus,
    kIsNull,
    kIsNotNull,
    // With two.
    kOr,
    kXor,
    kAnd,
    kEqual,
    kNotEqual,
    kLess,
    kLessOrEqual,
    kGreater,
    kGreaterOrEqual,
    kIn,
    kStartsWith,
    kEndsWith,
    kContains,
    kMatches,  ///< =~
    kAdd,
    kSubtract,
    kMultiply,
    kDivide,
    kModulo,
    kPower,
};

/// The kinds of expressions, and where each has its parts.
enum class Form : std::uint8_t {
    kLiteral,
    kParameter,      ///< `name`
    kVariable,       ///< `name`
    kProperty,       ///< `name` of parts[0]
    kHasLabels,      ///< whether parts[0] has all of `names`, or is a relationship of such a type
    kIndex,          ///< parts[0] at parts[1]
    kSlice,          ///< parts[0] from parts[1] to parts[2], which may be null
    kList,           ///< of all parts
    kMap,            ///< keys in `names`
    kOperator,       ///< `op`
    kCall,           ///< the function `name`, in small letters; `is_distinct` for an aggregate
    kCountAll,       ///< count(*)
    kCase,           ///< pairs of condition and value, then the value of ELSE
    kComprehension,  ///< names[0] in parts[0], where parts[1], mapped to parts[2]; both may be null
    kQuantifier,     ///< all, any, none or single, as `name` says: as a comprehension without map
    /// names[0] begins as parts[0], and becomes parts[2] for each names[1] in parts[1].
    kReduce,
    /// A pattern that is found, or a whole query that has rows: `subquery`.
    kExists,
    /// For each match of `subquery`, parts[0].
    kPatternComprehension,
};

struct Expression;
using ExpressionPtr = std::shared_ptr<const Expression>;
struct Query;

struct Expression {
    Form form = Form::kLiteral;
    Operator op = Operator::kNot;
    bool is_distinct = false;
    /// A pattern that stands for itself, as in WHERE (a)-->(b).
    bool is_bare_pattern = false;
    /// Expressions within each other, this one and those of subqueries included.
    std::uint16_t depth = 1;
    /// Expressions in all. One in two places counts twice, as `b` does in a < b < c.
    std::uint64_t size = 1;
    /// The byte of the query's text where it begins, or where its operator stands.
    std::uint32_t at = 0;
    std::string name = {};
    std::vector<std::string> names = {};
    Value literal = {};
    std::vector<ExpressionPtr> parts = {};
    std::shared_ptr<const Query> subquery = {};
};

/// The first part that sees the expression's own names; behind the last one if it has none.
[[nodiscard]] inline std::size_t own_part_of(const Expression& expression) {
    if (expression.form == Form::kReduce) return 2;
    const bool is_loop =
        expression.form == Form::kComprehension || expression.form == Form::kQuantifier;
    return is_loop ? 1 : expression.parts.size();
}

enum class Direction : std::uint8_t { kRight, kLeft, kEither };

/// Returns the direction as it is seen from the other end of the relationship.
[[nodiscard]] inline Direction flipped(Direction direction) {
    if (direction == Direction::kEither) return direction;
    return direction == Direction::kLeft ? Direction::kRight : Direction::kLeft;
}

/// All variables have names. Variables without a name in the query begin with a blank, and no
/// clause after this one sees them.
struct NodePattern {
    std::uint32_t at = 0;
    std::string variable = {};
    std::vector<std::string> labels = {};
    ExpressionPtr properties = {};  ///< a map or a parameter; may be null
};

/// The number of relationships that `*2..3` in a pattern stands for.
struct Hops {
    std::int64_t least = 1;
    std::optional<std::int64_t> most = {};
};

struct RelationshipPattern {
    std::uint32_t at = 0;
    std::string variable = {};
    std::vector<std::string> types = {};
    ExpressionPtr properties = {};
    Direction direction = Direction::kEither;
    std::optional<Hops> hops = {};
};

struct PathPattern {
    std::uint32_t at = 0;
    /// Empty if the path has no name.
    std::string variable = {};
    std::vector<NodePattern> nodes = {};
    /// The one at [i] stands between nodes [i] and [i + 1].
    std::vector<RelationshipPattern> relationships = {};
    /// Only a shortest path between the two ends is found, or all that are as short.
    enum class Shortest : std::uint8_t { kNo, kOne, kAll } shortest = Shortest::kNo;
};

struct Match {
    bool is_optional = false;
    std::vector<PathPattern> paths = {};
    ExpressionPtr where = {};
};

struct Unwind {
    ExpressionPtr list = {};
    std::string variable = {};
};

/// The type of a value, as far as it is known before the query runs.
enum class Type : std::uint8_t {
    kAny,
    kBoolean,
    kInteger,
    kFloat,
    kString,
    kList,
    kMap,
    kNode,
    kRelationship,
    kPath,
    kDate,
    kTemporal,  ///< any other date or time
    kDuration,
};

struct Item {
    std::uint32_t at = 0;
    ExpressionPtr value = {};
    std::string name = {};
    bool has_alias = false;
    Type type = Type::kAny;
};

struct SortKey {
    ExpressionPtr value = {};
    bool is_descending = false;
};

/// WITH and RETURN.
struct Projection {
    bool is_return = false;
    bool is_distinct = false;
    bool has_all = false;  ///< `*`, which `bind` replaces by items
    std::vector<Item> items = {};
    std::vector<SortKey> order = {};
    ExpressionPtr skip = {};
    ExpressionPtr limit = {};
    ExpressionPtr where = {};

    // `bind` fills in the rest. If there are aggregates, rows are grouped by `groups`, and the
    // items are over the variables of both.
    bool is_grouped = false;
    std::vector<Item> groups = {};
    std::vector<Item> aggregates = {};
    /// ORDER BY sees the variables before the projection beside its items.
    bool sorts_by_input = false;
};

struct Create {
    std::vector<PathPattern> paths = {};
};

struct Assignment {
    enum class Kind : std::uint8_t {
        kProperty,      ///< target.name = value; null removes the property
        kReplace,       ///< target = value, a map or an element
        kMerge,         ///< target += value
        kAddLabels,     ///< target:A:B
        kRemoveLabels,  ///< REMOVE target:A:B
    } kind = Kind::kProperty;
    std::uint32_t at = 0;
    ExpressionPtr target = {};
    std::string name = {};
    std::vector<std::string> labels = {};
    ExpressionPtr value = {};
};

struct Merge {
    PathPattern path = {};
    std::vector<Assignment> on_create = {};
    std::vector<Assignment> on_match = {};
};

/// SET and REMOVE.
struct Set {
    std::vector<Assignment> assignments = {};
};

struct Delete {
    bool is_detaching = false;
    std::vector<ExpressionPtr> values = {};
};

/// FOREACH (x IN list | clauses)
struct Foreach {
    Unwind each = {};
    /// One part, whose clauses change the graph.
    std::shared_ptr<const Query> body = {};
};

/// CALL { query }, which runs once for each row and adds its columns to it.
struct Call {
    /// CALL (x, y) { query }: all clauses of the query see these variables, and no others. Without
    /// the parentheses, a WITH at its beginning sees all, and nothing else sees any.
    bool has_imports = false;
    bool has_all = false;  ///< CALL (*), which `bind` replaces by names
    std::vector<std::string> imports = {};
    std::shared_ptr<const Query> query = {};
};

struct Clause {
    std::uint32_t at = 0;
    std::variant<Match, Unwind, Projection, Create, Merge, Set, Delete, Foreach, Call> what = {};

    [[nodiscard]] bool is_writing() const;
};

struct Column {
    std::string name;
    Type type = Type::kAny;
};

/// The clauses between two UNIONs.
using Part = std::vector<Clause>;

struct Query {
    std::vector<Part> parts = {};
    bool keeps_duplicates = false;  ///< UNION ALL
    /// The columns of the result, which `bind` fills in. Without RETURN there are none.
    std::vector<Column> columns = {};

    [[nodiscard]] bool is_writing() const;
};

/// Whether a part of the query in CALL sees the variables around it.
[[nodiscard]] bool sees_outside(const Call& call, const Part& part);

/// The expressions that stand in the clauses, without those within them. The clauses of CALL and
/// FOREACH count too.
[[nodiscard]] std::vector<const Expression*> expressions_of(const Query& query);

/// Adds the conditions that AND connects. `condition` may be null.
void split_conditions(const ExpressionPtr& condition, std::vector<ExpressionPtr>& all);

/// Whether the query itself names the variable.
[[nodiscard]] inline bool is_named(const std::string& variable) {
    return !variable.empty() && variable.front() != ' ';
}

}  // namespace dlog::cypher
