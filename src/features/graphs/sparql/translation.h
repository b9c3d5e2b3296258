/// Declares the Translator class, which spans several files. Each kind of graph pattern has a
/// function that returns a `Relation`. Subtle rules of the specification are cited where they
/// apply.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "graphs/sparql/query.h"
#include "graphs/sparql/relation.h"
#include "graphs/sparql/translator.h"

namespace dlog::sparql {

class Translator {
  public:
    /// `variables` holds the request's variable names.
    Translator(const std::vector<std::string>& variables, const Source& source, Dataset dataset)
        : names_(variables),
          source_(source),
          dataset_(std::move(dataset)),
          next_variable_(static_cast<int>(variables.size())) {}

    /// The context in which a group is evaluated.
    struct Scope {
        /// The active graph: empty for the default graph, an IRI, or a variable that ranges over
        /// the named graphs. Every solution binds that variable.
        Node graph = {};
        /// The group's input solutions. Null means a single solution without bindings.
        const Relation* start = nullptr;
    };

    /// Returns the solutions of a SELECT, in result order.
    Relation select(const Select& select, const Scope& scope);
    Relation group(const Group& group, const Scope& scope, bool has_filters = true);

    /// Returns "SELECT subject, predicate, object FROM ... WHERE condition" for the active graph.
    /// Also selects `graph` if the active graph is a variable.
    [[nodiscard]] std::string triples_where(const Scope& scope, const std::string& condition) const;

    [[nodiscard]] int new_variable() { return next_variable_++; }
    /// Whether nesting has expanded the query beyond `kGroupsMax` groups, so that translation
    /// stopped.
    [[nodiscard]] bool is_too_large() const { return groups_ > kGroupsMax; }

  private:
    static constexpr int kGroupsMax = 2000;

    // ---- groups.cc

    Relation add(Relation all, const Triples& part, const Scope& scope);
    Relation add(Relation all, const Subgroup& part, const Scope& scope);
    Relation add(Relation all, const OptionalPart& part, const Scope& scope);
    Relation add(Relation all, const Minus& part, const Scope& scope);
    Relation add(Relation all, const Union& part, const Scope& scope);
    Relation add(Relation all, const GraphPart& part, const Scope& scope);
    Relation add(Relation all, const Bind& part, const Scope& scope);
    Relation add(Relation all, const Values& part, const Scope& scope);
    Relation add(Relation all, const Subselect& part, const Scope& scope);

    Relation join(Relation l, Relation r);
    Relation join_loosely(const Relation& l, const Relation& r, int variable, Relation joined);
    Relation filter(Relation from, const std::vector<Expression>& conditions, const Scope& scope);
    Relation extend(Relation from, int variable, const Expression& expression, const Scope& scope);
    [[nodiscard]] std::string dataset_condition(const Scope& scope) const;
    Relation graph_names(int variable) const;
    /// Whether the variable is visible outside its group.
    [[nodiscard]] bool is_shown(int variable, const Scope& scope) const;

    // ---- paths.cc

    void flatten(Triple triple, std::vector<Triple>& simple, std::vector<Triple>& paths);
    Relation basic_pattern(const std::vector<Triple>& triples, const Scope& scope) const;
    Relation add_path(Relation all, const Triple& triple, const Scope& scope,
                      std::set<int>& graph_nodes);
    /// Returns SQL for the path's node pairs as columns a and b, plus g if the graph is a variable.
    /// `start` is SQL for a closure's start nodes (column n), or empty for all nodes.
    std::string pairs(const Path& path, const Scope& scope, const std::string& start,
                      const std::vector<std::string>& ends);
    std::string pairs_of_none(const Path& path, const Scope& scope) const;
    std::string closure(const Path& path, const Scope& scope, const std::string& start,
                        const std::vector<std::string>& ends);
    std::string zero_length(const Scope& scope, const std::string& start,
                            const std::vector<std::string>& ends) const;

    // ---- conditions.cc

    /// Returns SQL that computes the expression's term, or NULL for an error.
    std::string value(const Expression& expression, Rows& rows, const Scope& scope);
    /// Returns SQL that computes a BOOLEAN, or NULL for an error. With `only_truth`, false and NULL
    /// are interchangeable.
    std::string condition(const Expression& expression, Rows& rows, const Scope& scope,
                          bool only_truth);
    std::string comparison(const Expression& expression, Rows& rows, const Scope& scope,
                           bool only_truth);
    std::string membership(const Expression& expression, Rows& rows, const Scope& scope);
    std::string exists(const Expression& expression, Rows& rows, const Scope& scope);
    std::string call(std::string_view function, const Expression& expression, Rows& rows,
                     const Scope& scope);
    std::string variable_value(int variable, const Rows& rows);
    Expression without_now(Expression expression) const;

    // ---- selects.cc

    using Aggregates = std::vector<std::pair<int, Expression>>;
    /// Replaces each aggregate with a new variable.
    Expression lift(Expression expression, Aggregates& aggregates);
    Relation grouped(Relation all, const Select& select, const Aggregates& aggregates,
                     const Scope& scope);
    std::string aggregate(const Expression& expression, Rows& rows, const Scope& scope,
                          const std::string& filter);
    Relation arrange(Relation all, const Select& select, const std::vector<OrderKey>& order,
                     const Scope& scope);

    const std::vector<std::string>& names_;
    const Source& source_;
    const Dataset dataset_;
    int next_variable_;
    int groups_ = 0;
    /// Set if an expression uses a variable that its group may leave unbound, or if a pattern
    /// depends on a missing match (OPTIONAL, MINUS). Inside EXISTS, the result then depends on the
    /// outer row.
    bool is_open_ = false;
    /// The variable with a unique id per solution, used by BNODE(text). kNoVariable until one is
    /// needed.
    int solution_ = kNoVariable;
};

}  // namespace dlog::sparql
