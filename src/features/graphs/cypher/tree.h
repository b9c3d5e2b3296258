/// The AST of a Cypher query. `parse` builds it and `bind` annotates it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "graphs/cypher/value.h"

namespace dlog::cypher {

enum class Operator : std::uint8_t {
    // Unary operators.
    kNot,
    kMinus,
    kIsNull,
    kIsNotNull,
    // Binary operators.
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

/// The kinds of expression, each with the `Expression` fields that it uses.
enum class Form : std::uint8_t {
    kLiteral,
    kParameter,      ///< `name`
    kVariable,       ///< `name`
    kProperty,       ///< property `name` of parts[0]
    kHasLabels,      ///< whether parts[0] has all of `names`, or is a relationship of such a type
    kIndex,          ///< parts[0] indexed by parts[1]
    kSlice,          ///< parts[0] from parts[1] to parts[2]; either bound may be null
    kList,           ///< elements in `parts`
    kMap,            ///< keys in `names`
    kOperator,       ///< `op`
    kCall,           ///< the function `name`, in lowercase; `is_distinct` for an aggregate
    kCountAll,       ///< count(*)
    kCase,           ///< pairs of condition and value, then the value of ELSE
    kComprehension,  ///< [names[0] IN parts[0] WHERE parts[1] | parts[2]]; the last two may be null
    kQuantifier,     ///< `name` is all, any, none or single; like kComprehension without parts[2]
    /// reduce(names[0] = parts[0], names[1] IN parts[1] | parts[2])
    kReduce,
    /// True if `subquery`, a pattern or a whole query, has at least one row.
    kExists,
    /// The list of parts[0], evaluated for each match of `subquery`.
    kPatternComprehension,
};

struct Expression;
using ExpressionPtr = std::shared_ptr<const Expression>;
struct Query;

struct Expression {
    Form form = Form::kLiteral;
    Operator op = Operator::kNot;
    bool is_distinct = false;
    /// The pattern is used directly as a predicate, as in WHERE (a)-->(b).
    bool is_bare_pattern = false;
    /// Depth of the AST rooted at this node, including subqueries.
    std::uint16_t depth = 1;
    /// Number of nodes in the AST. A shared node counts once per use, as `b` does in a < b < c.
    std::uint64_t size = 1;
    /// Byte offset in the query text of the expression's start, or of its operator.
    std::uint32_t at = 0;
    std::string name = {};
    std::vector<std::string> names = {};
    Value literal = {};
    std::vector<ExpressionPtr> parts = {};
    std::shared_ptr<const Query> subquery = {};
};

/// Returns the index of the first subexpression in the scope of the expression's local variables,
/// or `parts.size()` if it has none.
[[nodiscard]] inline std::size_t first_scoped_part(const Expression& expression) {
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

/// Every pattern element has a variable. An anonymous one gets a generated name that begins with a
/// space and is not visible to later clauses.
struct NodePattern {
    std::uint32_t at = 0;
    std::string variable = {};
    std::vector<std::string> labels = {};
    ExpressionPtr properties = {};  ///< a map or a parameter; may be null
};

/// The length range of a variable-length relationship, such as `*2..3`.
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
    /// Relationship [i] connects nodes [i] and [i + 1].
    std::vector<RelationshipPattern> relationships = {};
    /// kOne is shortestPath(), and kAll is allShortestPaths().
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

/// The static type of a value, as inferred before execution.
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

    // `bind` sets the remaining fields. With aggregates, rows are grouped by `groups`, and the
    // items refer to the variables of `groups` and `aggregates`.
    bool is_grouped = false;
    std::vector<Item> groups = {};
    std::vector<Item> aggregates = {};
    /// The input variables are in scope for ORDER BY, in addition to the items.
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
    /// A single query part with only updating clauses.
    std::shared_ptr<const Query> body = {};
};

/// CALL { query }, which runs once per input row and appends its result columns to the row.
struct Call {
    /// True for CALL (x, y) { query }, where exactly these outer variables are in scope in all
    /// clauses. Without the parentheses, outer variables are in scope only in a leading WITH.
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

/// One operand of a UNION: a sequence of clauses.
using Part = std::vector<Clause>;

struct Query {
    std::vector<Part> parts = {};
    bool keeps_duplicates = false;  ///< UNION ALL
    /// The columns of the result, which `bind` fills in. Without RETURN there are none.
    std::vector<Column> columns = {};

    [[nodiscard]] bool is_writing() const;
};

/// Whether outer variables are in scope at the start of this part of a CALL subquery.
[[nodiscard]] bool imports_outer(const Call& call, const Part& part);

/// Returns the top-level expressions of all clauses, including the clauses inside CALL and FOREACH.
[[nodiscard]] std::vector<const Expression*> expressions_of(const Query& query);

/// Whether the expression may refer to this variable of its scope.
[[nodiscard]] bool uses_variable(const Expression& expression, const std::string& variable);
[[nodiscard]] bool is_random(const Expression& expression);

/// Appends the conjuncts (AND operands) of `condition`, which may be null, to `all`.
void split_conditions(const ExpressionPtr& condition, std::vector<ExpressionPtr>& all);

/// Whether the variable was named in the query text, rather than generated by the parser.
[[nodiscard]] inline bool is_named(const std::string& variable) {
    return !variable.empty() && variable.front() != ' ';
}

}  // namespace dlog::cypher
