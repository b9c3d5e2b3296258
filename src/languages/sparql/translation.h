/// The translator's inside, over several files: a function for each part of a pattern gives a
/// `Relation`. The rules that are easy to get wrong are named where they hold.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "sparql/query.h"
#include "sparql/relation.h"
#include "sparql/translator.h"

namespace dlog::sparql {

class Translator {
  public:
    /// `variables` are the names of the request's.
    Translator(const std::vector<std::string>& variables, const Source& source, Dataset dataset)
        : names_(variables),
          source_(source),
          dataset_(std::move(dataset)),
          next_variable_(static_cast<int>(variables.size())) {}

    /// Where a group is evaluated.
    struct Scope {
        /// The default graph if it is empty, one graph, or a variable for each of the named ones.
        /// Every solution has that variable's value then.
        Node graph = {};
        /// The solutions that the group begins with. Null stands for one without variables.
        const Relation* start = nullptr;
    };

    /// The solutions of a SELECT, in its order.
    Relation select(const Select& select, const Scope& scope);
    Relation group(const Group& group, const Scope& scope, bool has_filters = true);

    /// "SELECT subject, predicate, object FROM ... WHERE condition" for the scope's graph; with the
    /// column `graph` if that is a variable.
    [[nodiscard]] std::string triples_where(const Scope& scope, const std::string& condition) const;

    [[nodiscard]] int new_variable() { return next_variable_++; }
    /// The patterns are so nested that their SQL would have no end.
    [[nodiscard]] bool is_too_large() const { return groups_ > kGroupsMost; }

  private:
    static constexpr int kGroupsMost = 2000;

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
    /// Whether an outer row may see the variable.
    [[nodiscard]] bool is_shown(int variable, const Scope& scope) const;

    // ---- paths.cc

    void flatten(Triple triple, std::vector<Triple>& simple, std::vector<Triple>& paths);
    Relation basic_pattern(const std::vector<Triple>& triples, const Scope& scope) const;
    Relation add_path(Relation all, const Triple& triple, const Scope& scope,
                      std::set<int>& graph_nodes);
    /// Pairs of nodes as columns a and b, and g if the graph is a variable. `start` is SQL for the
    /// nodes (n) that a closure begins at; empty: all.
    std::string pairs(const Path& path, const Scope& scope, const std::string& start,
                      const std::vector<std::string>& ends);
    std::string pairs_of_none(const Path& path, const Scope& scope) const;
    std::string closure(const Path& path, const Scope& scope, const std::string& start,
                        const std::vector<std::string>& ends);
    std::string zero_length(const Scope& scope, const std::string& start,
                            const std::vector<std::string>& ends) const;

    // ---- conditions.cc

    /// SQL for the expression's term, or NULL for an error.
    std::string value(const Expression& expression, Rows& rows, const Scope& scope);
    /// SQL for a BOOLEAN, or NULL for an error. If `only_truth`, false and NULL may stand for each
    /// other.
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
    /// Puts a new variable in the place of each aggregate.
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
    /// An expression has asked for a variable that its own group does not always bind, or a part
    /// depends on what is not there: within EXISTS the outer row decides then.
    bool is_open_ = false;
    /// A text for each solution, that BNODE(text) depends on; kNoVariable if none is needed yet.
    int solution_ = kNoVariable;
};

}  // namespace dlog::sparql
