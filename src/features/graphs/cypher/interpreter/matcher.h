/// Matches patterns against a graph, one element at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "graphs/cypher/error.h"
#include "graphs/cypher/evaluator.h"
#include "graphs/cypher/graph.h"
#include "graphs/cypher/tree.h"

namespace dlog::cypher {

class Matcher {
  public:
    /// Maximum number of elements that one query may examine, which bounds its run time.
    static constexpr std::int64_t kStepsMax = 100'000'000;

    /// Called for each match, with the match's variables nested inside the outer scope. Returns
    /// whether to continue.
    using Found = std::function<Result<bool>(const Scope&)>;

    /// `steps_left` is shared by all matchers of a query.
    Matcher(Graph& graph, Evaluator& evaluator, std::int64_t& steps_left)
        : graph_(graph), evaluator_(evaluator), steps_left_(steps_left) {}

    /// Variables in `scope` are already bound and constrain the pattern. During the call, the graph
    /// must not change except by loading elements.
    [[nodiscard]] Result<void> find(const Match& match, const Scope& scope, const Found& found);

  private:
    friend class ShortestMatcher;

    /// The traversal of one path pattern. It starts at the last node if only that node is known.
    struct Walk {
        const PathPattern* path = nullptr;
        bool is_reversed = false;
        /// The relationships matched by each relationship pattern, in traversal order.
        std::vector<std::vector<RelationshipPtr>> found = {};
        /// If set, it decides on each complete path, whose variables are bound.
        std::function<Result<bool>()> accepts = {};

        [[nodiscard]] std::size_t node_index(std::size_t step) const {
            return is_reversed ? path->nodes.size() - 1 - step : step;
        }
        [[nodiscard]] std::size_t relationship_index(std::size_t step) const {
            return is_reversed ? path->relationships.size() - 1 - step : step;
        }
    };
    /// A relationship pattern, its hop in traversal direction, and the properties that must match.
    struct Wanted {
        const RelationshipPattern& pattern;
        Hop hop;
        Map properties;
    };
    /// Called for each node that may match a pattern. Returns whether to continue.
    using Candidate = std::function<Result<bool>(const NodePtr&)>;

    [[nodiscard]] Scope scope() const { return {names_, values_, outer_}; }
    void bind(const std::string& name, Value value);
    void unbind();
    [[nodiscard]] const Value* bound(const std::string& name) const;
    [[nodiscard]] bool knows_variables_of(const Expression& expression) const;
    Result<void> spend(std::size_t steps = 1);

    Result<bool> find_path(std::size_t index);
    Result<bool> begin(Walk& walk);
    Result<bool> visit(Walk& walk, std::size_t step, const NodePtr& node);
    Result<bool> go_on(Walk& walk, std::size_t step, const NodePtr& node);
    Result<bool> follow_one(Walk& walk, std::size_t step, const NodePtr& node,
                            const Wanted& wanted);
    Result<bool> follow_many(Walk& walk, std::size_t step, const NodePtr& node,
                             const Wanted& wanted);
    Result<bool> arrive(Walk& walk, std::size_t step, std::vector<RelationshipPtr> way,
                        const NodePtr& node);
    Result<bool> end(const Walk& walk);
    Result<std::optional<Map>> wanted_properties(const ExpressionPtr& properties);
    Result<void> find_nodes(const NodePattern& pattern, const Map& wanted, const Candidate& use);
    [[nodiscard]] static bool has_properties(const Map& properties, const Map& wanted);
    [[nodiscard]] bool fits(const Wanted& wanted, const NodePtr& from,
                            const RelationshipPtr& relationship) const;
    [[nodiscard]] bool is_used(const RelationshipPtr& relationship) const;

    Graph& graph_;
    Evaluator& evaluator_;
    std::int64_t& steps_left_;
    const Match* match_ = nullptr;
    const Found* found_ = nullptr;
    const Scope* outer_ = nullptr;
    std::vector<std::string> names_;
    std::vector<Value> values_;
    /// The relationships in the current match. Each may be used only once.
    std::vector<const Relationship*> used_;
};

}  // namespace dlog::cypher
