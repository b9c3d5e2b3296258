/// The AST of a SPARQL 1.1 query or update.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

namespace dlog::sparql {

/// Variables are indexes into `Query::variables`, which holds their names. Blank nodes in patterns
/// are anonymous variables.
inline constexpr int kNoVariable = -1;

/// One position of a triple pattern: a variable, or an RDF term in N-Triples syntax.
struct Node {
    int variable = kNoVariable;
    std::string term = {};

    [[nodiscard]] bool is_variable() const { return variable != kNoVariable; }
};

/// A property path (SPARQL §9).
struct Path {
    enum class Kind : std::uint8_t {
        kIri,
        kInverse,       ///< `^path`
        kSequence,      ///< `path/path`
        kAlternatives,  ///< `path|path`
        kOptional,      ///< `path?`
        kAny,           ///< `path*`
        kSome,          ///< `path+`
        kNoneOf,        ///< `!(iri|^iri)`: the parts are kIri, or kInverse of it
    };
    Kind kind = Kind::kIri;
    std::string iri = {};  ///< the IRI term, for kIri
    std::vector<Path> parts = {};
};

struct Triple {
    Node subject;
    Node predicate;
    Node object;
    /// If set, this property path replaces the predicate.
    std::optional<Path> path = {};
};

/// A template triple and its target graph. The default graph's term is empty.
struct Quad {
    Triple triple;
    Node graph;
};

struct Group;
struct Select;

enum class Operator : std::uint8_t {
    kTerm,
    kVariable,
    kOr,
    kAnd,
    kNot,
    kEqual,
    kNotEqual,
    kLess,
    kGreater,
    kLessOrEqual,
    kGreaterOrEqual,
    kAdd,
    kSubtract,
    kMultiply,
    kDivide,
    kNegate,
    kIn,  ///< the first argument is among the others
    kNotIn,
    kCall,
    kCast,  ///< a function named by an IRI
    kExists,
    kNotExists,
    kAggregate,
};

enum class Function : std::uint8_t {
    kStr,
    kLang,
    kLangMatches,
    kDatatype,
    kBound,
    kIri,
    kBnode,
    kRand,
    kAbs,
    kCeil,
    kFloor,
    kRound,
    kConcat,
    kStrLen,
    kUcase,
    kLcase,
    kEncodeForUri,
    kContains,
    kStrStarts,
    kStrEnds,
    kStrBefore,
    kStrAfter,
    kYear,
    kMonth,
    kDay,
    kHours,
    kMinutes,
    kSeconds,
    kTimezone,
    kTz,
    kNow,
    kUuid,
    kStrUuid,
    kMd5,
    kSha1,
    kSha256,
    kSha384,
    kSha512,
    kCoalesce,
    kIf,
    kStrLang,
    kStrDt,
    kSameTerm,
    kIsIri,
    kIsBlank,
    kIsLiteral,
    kIsNumeric,
    kRegex,
    kSubstr,
    kReplace,
};

enum class Aggregate : std::uint8_t { kCount, kSum, kMin, kMax, kAvg, kSample, kGroupConcat };

struct Expression {
    Operator op = Operator::kTerm;
    /// The term of kTerm, the IRI of kCast as a term, or GROUP_CONCAT's separator as plain text.
    std::string term = {};
    int variable = kNoVariable;
    Function function = Function::kStr;
    Aggregate aggregate = Aggregate::kCount;
    bool is_distinct = false;
    /// Empty for COUNT(*).
    std::vector<Expression> arguments = {};
    std::shared_ptr<const Group> group = {};  ///< for kExists and kNotExists
};

// ---- The elements of a group graph pattern

struct Triples {
    std::vector<Triple> triples;
};
struct Subgroup {
    std::shared_ptr<const Group> group;
};
struct OptionalPart {
    std::shared_ptr<const Group> group;
};
struct Minus {
    std::shared_ptr<const Group> group;
};
struct Union {
    std::vector<std::shared_ptr<const Group>> groups;
};
struct GraphPart {
    Node graph;
    std::shared_ptr<const Group> group;
};
struct Bind {
    Expression expression;
    int variable = kNoVariable;
};
struct Values {
    std::vector<int> variables;
    /// Each cell is a term, or nullopt for UNDEF.
    std::vector<std::vector<std::optional<std::string>>> rows;
};
struct Subselect {
    std::shared_ptr<const Select> select;
};
using Part =
    std::variant<Triples, Subgroup, OptionalPart, Minus, Union, GraphPart, Bind, Values, Subselect>;

struct Group {
    std::vector<Part> parts;
    /// Filters apply to the whole group, regardless of their position in it.
    std::vector<Expression> filters;
    /// The in-scope variables (§18.2.1).
    std::set<int> visible;
};

struct Projection {
    int variable = kNoVariable;
    std::optional<Expression> expression;
};
struct GroupKey {
    Expression expression;
    /// kNoVariable if the key has no name.
    int variable = kNoVariable;
};
struct OrderKey {
    Expression expression;
    bool is_descending = false;
};

struct Select {
    /// `SELECT *` is expanded to all in-scope variables.
    std::vector<Projection> projections;
    bool is_distinct = false;
    std::shared_ptr<const Group> where;
    std::vector<GroupKey> keys;
    std::vector<Expression> having;
    std::vector<OrderKey> order;
    std::optional<std::uint64_t> limit;
    std::uint64_t offset = 0;
    std::optional<Values> values;
    /// The query has GROUP BY or an aggregate.
    bool is_grouped = false;
};

/// The graph IRIs of FROM and FROM NAMED, or of USING, as terms.
struct Dataset {
    std::vector<std::string> default_graphs;
    std::vector<std::string> named_graphs;

    [[nodiscard]] bool is_given() const { return !default_graphs.empty() || !named_graphs.empty(); }
};

struct Query {
    enum class Form : std::uint8_t { kSelect, kAsk, kConstruct, kDescribe };
    Form form = Form::kSelect;
    Select select;
    std::vector<Triple> construct;
    /// The nodes that DESCRIBE names.
    std::vector<Node> described;
    Dataset dataset;
    /// Variable names by index. The name is empty for blank nodes.
    std::vector<std::string> variables;
};

/// One operation of an update (SPARQL Update §3).
struct Operation {
    enum class Kind : std::uint8_t {
        kData,    ///< quads without variables, to be added or removed
        kModify,  ///< templates instantiated for each solution
        kClear,   ///< also DROP
        kCopy,    ///< also ADD and MOVE
        kLoad,    ///< always fails: the server does not fetch URLs
        kNothing  ///< CREATE, and LOAD SILENT
    };
    enum class Target : std::uint8_t { kGraph, kDefault, kNamed, kAll };

    Kind kind = Kind::kModify;
    std::vector<Quad> removed;
    std::vector<Quad> added;
    std::shared_ptr<const Group> where;
    Dataset dataset;
    /// The graph that WITH names, as a term.
    std::string default_graph;
    Target target = Target::kGraph;
    /// The source and target graphs as terms, empty for the default graph. kClear empties `to`.
    std::string from;
    std::string to;
    bool clears_target = false;  ///< COPY and MOVE
    bool clears_source = false;  ///< MOVE
    std::size_t at = 0;          ///< source position, for kLoad
};

struct Update {
    std::vector<Operation> operations;
    std::vector<std::string> variables;
};

}  // namespace dlog::sparql
