/// Declares the Binder class, which is implemented in binder.cc, expression_binder.cc and
/// projection_binder.cc.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "graphs/cypher/binder/binder.h"
#include "graphs/cypher/functions.h"
#include "graphs/cypher/parser/parser.h"

namespace dlog::cypher {

class Binder {
  public:
    explicit Binder(const Environment& environment) : environment_(environment) {}

    /// The variables in scope, sorted by name as RETURN * requires.
    using Variables = std::map<std::string, Type, std::less<>>;

    /// `call` is the enclosing CALL clause, if any.
    Result<void> bind_query(Query& query, const Variables& outer, bool is_subquery,
                            const Call* call = nullptr);

  private:
    /// The context of an expression, which determines what the expression may contain.
    struct Place {
        const Variables& variables;
        bool takes_aggregates = false;
        /// A bare pattern is allowed here as a predicate.
        bool is_condition = false;
        bool is_in_aggregate = false;
    };

    // ---- Clauses
    /// The variables in `kept` stay in scope after WITH.
    Result<void> bind_part(Part& part, Variables variables, bool is_subquery,
                           const Variables& kept);
    Result<void> check_order(const Part& part, bool is_subquery) const;
    Result<void> bind_clause(Clause& clause, Variables& variables);
    Result<void> bind_match(Match& match, Variables& variables);
    Result<void> bind_unwind(Unwind& unwind, std::uint32_t at, Variables& variables);
    Result<void> bind_delete(Delete& removal, const Variables& variables);
    Result<void> bind_foreach(Foreach& loop, std::uint32_t at, Variables variables);
    Result<void> bind_call(Call& call, std::uint32_t at, Variables& variables);
    Result<void> bind_assignments(std::vector<Assignment>& all, const Variables& variables);

    // ---- Patterns
    /// The relationship variables that the clause has used so far.
    using Named = std::set<std::string>;
    Result<void> bind_path(PathPattern& path, Variables& variables, Named& named);
    Result<void> bind_relationship(RelationshipPattern& pattern, Variables& variables,
                                   Named& named);
    Result<void> bind_properties(ExpressionPtr& properties, const Variables& variables,
                                 bool takes_parameter);
    Result<void> create_path(PathPattern& path, Variables& variables, bool is_merge);
    Result<void> create_relationship(RelationshipPattern& pattern, Variables& variables,
                                     bool is_merge);

    // ---- Projections
    Result<void> bind_projection(Projection& projection, std::uint32_t at, Variables& variables);
    Result<void> name_items(Projection& projection, std::uint32_t at, const Variables& variables);
    Result<void> group(Projection& projection);
    Result<ExpressionPtr> over_groups(const ExpressionPtr& expression, Projection& projection,
                                      Named& local);
    Result<void> bind_order(Projection& projection, const std::vector<Item>& written,
                            const Variables& before, const Variables& after);
    Result<ExpressionPtr> over_items(const ExpressionPtr& expression,
                                     const std::vector<Item>& written, bool only_simple) const;
    Result<void> check_count(const ExpressionPtr& expression) const;

    // ---- Expressions
    /// Type-checks an expression and returns its type. A constant expression is also evaluated,
    /// which finds more errors.
    Result<Type> bind(ExpressionPtr& expression, const Place& place);
    Result<void> bind_condition(ExpressionPtr& expression, const Variables& variables);
    Result<Type> check(ExpressionPtr& expression, const Place& place);
    Result<Type> check_part(ExpressionPtr& whole, std::size_t index, const Place& place);
    Result<std::vector<Type>> check_parts(ExpressionPtr& whole, const Place& place);
    Result<Type> check_variable(const Expression& expression, const Place& place);
    Result<Type> check_operator(ExpressionPtr& expression, const Place& place);
    Result<Type> check_call(ExpressionPtr& expression, const Place& place);
    Result<Type> check_aggregate(ExpressionPtr& expression, const Place& place);
    Result<Type> check_loop(ExpressionPtr& expression, const Place& place);
    Result<Type> check_subquery(ExpressionPtr& expression, const Place& place);

    const Environment& environment_;
    /// Whether the expression being checked has the same value for all rows.
    bool is_constant_ = true;
    /// The variables of the comprehensions that enclose the current expression.
    std::set<std::string> local_;
};

/// Whether two expressions are equal, ignoring source positions.
[[nodiscard]] bool is_same(const Expression& left, const Expression& right);
[[nodiscard]] bool has_aggregate(const Expression& expression);
[[nodiscard]] std::unexpected<Error> wrong_type(std::uint32_t at, std::string_view what);

}  // namespace dlog::cypher
