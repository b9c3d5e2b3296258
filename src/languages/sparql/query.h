/// The tree of a SPARQL 1.1 query or update.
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

/// Variables are numbers; `Query::variables` has their names. Blank nodes of patterns are variables
/// without a name.
inline constexpr int kNoVariable = -1;

/// A place in a pattern: a variable, or a term as N-Triples writes it.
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
    std::string iri = {};  ///< a term, of kIri
    std::vector<Path> parts = {};
};

struct Triple {
    Node subject;
    Node predicate;
    Node object;
    /// If set, it stands in place of the predicate.
    std::optional<Path> path = {};
};

/// A triple of a template, with the graph that it goes to. The default graph's term is empty.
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
    kIn,  ///< the first argument among the others
    kNotIn,
    kCall,
    kCast,  ///< a function that an IRI names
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
    std::shared_ptr<const Group> group = {};  ///< of kExists and kNotExists
};

// ---- The parts of a group, in their order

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
    /// Terms; nothing for UNDEF.
    std::vector<std::vector<std::optional<std::string>>> rows;
};
struct Subselect {
    std::shared_ptr<const Select> select;
};
using Part =
    std::variant<Triples, Subgroup, OptionalPart, Minus, Union, GraphPart, Bind, Values, Subselect>;

struct Group {
    std::vector<Part> parts;
    /// They hold for the whole group, wherever they stand in it.
    std::vector<Expression> filters;
    /// Variables that a solution may have (§18.2.1).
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
    /// `SELECT *` has all visible variables here.
    std::vector<Projection> projections;
    bool is_distinct = false;
    std::shared_ptr<const Group> where;
    std::vector<GroupKey> keys;
    std::vector<Expression> having;
    std::vector<OrderKey> order;
    std::optional<std::uint64_t> limit;
    std::uint64_t offset = 0;
    std::optional<Values> values;
    /// There are keys, or aggregates somewhere.
    bool is_grouped = false;
};

/// FROM and FROM NAMED, or USING, as terms.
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
    /// Their names; empty for blank nodes.
    std::vector<std::string> variables;
};

/// One operation of an update (SPARQL Update §3).
struct Operation {
    enum class Kind : std::uint8_t {
        kData,    ///< quads without variables, to be added or removed
        kModify,  ///< templates for the solutions of a group
        kClear,   ///< also DROP
        kCopy,    ///< also ADD and MOVE
        kLoad,    ///< fails: a node fetches nothing from elsewhere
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
    /// Terms; the default graph's is empty. kClear empties `to`.
    std::string from;
    std::string to;
    bool clears_target = false;  ///< COPY and MOVE
    bool clears_source = false;  ///< MOVE
    std::size_t at = 0;          ///< of kLoad
};

struct Update {
    std::vector<Operation> operations;
    std::vector<std::string> variables;
};

}  // namespace dlog::sparql
