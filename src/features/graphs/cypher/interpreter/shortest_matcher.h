/// Matches shortestPath() and allShortestPaths(). As in Neo4j, the result for each pair of end
/// nodes is the shortest among the paths that satisfy WHERE:
///
/// 1. A condition on each element, `all(r IN relationships(p) WHERE ...)` or `none(...)`, removes
///    elements from a breadth-first search.
/// 2. The other conditions on the path are tested on the paths that this search finds.
/// 3. If all of those fail, longer and longer paths are tried, until none is left or the query has
///    run out of steps. Such a path may repeat a node, but no relationship.
///
/// If there are few end nodes, the search begins with only the elements of their unconditional
/// shortest paths, which `Graph::find_shortest` finds without loading anything else.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "graphs/cypher/interpreter/matcher.h"

namespace dlog::cypher {

/// Finds the matches of one pattern from one start node.
class ShortestMatcher {
  public:
    ShortestMatcher(Matcher& matcher, Matcher::Walk& walk, const NodePtr& start,
                    const Matcher::Wanted& wanted);

    /// Continues the match with each path. Returns whether to go on.
    [[nodiscard]] Result<bool> run();

  private:
    using Way = std::vector<RelationshipPtr>;

    /// A quantifier over the path's nodes or relationships.
    struct ElementCondition {
        const Expression* quantifier = nullptr;
        bool is_for_nodes = false;
    };
    /// The subgraph that contains the unconditional shortest paths to one node.
    struct Area {
        NodePtr end;
        std::int64_t length = 0;
        /// Keyed by the ids of their end nodes.
        std::unordered_map<std::int64_t, Way> relationships = {};
    };
    /// A breadth-first search.
    struct Tree {
        struct Reached {
            NodePtr node;
            std::int64_t distance = 0;
            /// The last relationships of its shortest paths.
            Way last = {};
        };
        Tree(const NodePtr& root, Matcher::Wanted along, const Area* within = nullptr);

        Matcher::Wanted wanted;
        const Area* area;
        std::unordered_map<std::int64_t, Reached> nodes;
        /// The nodes at the distance `radius`.
        std::vector<NodePtr> frontier;
        std::int64_t radius = 0;
    };
    /// The result of the paths that were offered for one end node.
    enum class Verdict : std::uint8_t { kWrongEnd, kWrongPath, kAccepted };

    Result<void> classify_conditions();
    [[nodiscard]] bool is_element_condition(const Expression& condition, bool& is_for_nodes) const;
    Result<bool> allows(const Value& element);
    Result<bool> accepts();
    Result<Way> relationships_from(const NodePtr& node, const Tree& tree);
    Result<void> grow(Tree& tree);

    Result<std::optional<std::vector<std::int64_t>>> find_ends();
    Result<std::optional<std::vector<Area>>> find_areas();
    Result<void> search(const Node* only);
    Result<void> search_area(const Area& area);
    Result<void> offer(Way way, const NodePtr& end);
    Result<void> offer_shortest(const Tree& tree, const NodePtr& end);
    Result<void> offer_longer(const Tree& forward, const NodePtr& end, std::int64_t length);
    Result<bool> offer_trails(const Tree& forward, const Tree& backward, const NodePtr& end,
                              std::int64_t length);
    /// Whether more paths of the same length to the current end node are needed.
    [[nodiscard]] bool wants_more() const;

    Matcher& matcher_;
    Matcher::Walk& walk_;
    const NodePtr start_;
    const Matcher::Wanted& wanted_;
    const NodePattern& end_;
    const Hops hops_;
    const bool finds_all_;
    std::vector<ElementCondition> element_conditions_;
    /// The conditions that do not depend on the path, and can be tested once its ends are bound.
    std::vector<const Expression*> end_conditions_;
    std::vector<const Expression*> path_conditions_;
    Verdict verdict_ = Verdict::kWrongEnd;
    /// False once the query needs no more matches.
    bool goes_on_ = true;
};

}  // namespace dlog::cypher
