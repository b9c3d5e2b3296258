#include "graphs/cypher/interpreter/shortest_matcher.h"

#include <algorithm>
#include <memory>
#include <span>
#include <unordered_set>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "graphs/cypher/operators.h"

namespace dlog::cypher {
namespace {

/// With at most this many candidate end nodes, the shortest paths to each are searched in the
/// source.
constexpr std::size_t kEndsMax = 100;

/// Whether the expression uses the pattern's path or its relationships.
bool depends_on_path(const Expression& expression, const PathPattern& path) {
    return uses_variable(expression, path.variable) ||
           uses_variable(expression, path.relationships.front().variable);
}

}  // namespace

ShortestMatcher::Tree::Tree(const NodePtr& root, Matcher::Wanted along, const Area* within)
    : wanted(std::move(along)), area(within), nodes{{root->id, {.node = root}}}, frontier{root} {}

ShortestMatcher::ShortestMatcher(Matcher& matcher, Matcher::Walk& walk, const NodePtr& start,
                                 const Matcher::Wanted& wanted)
    : matcher_(matcher),
      walk_(walk),
      start_(start),
      wanted_(wanted),
      end_(walk.path->nodes[walk.node_index(1)]),
      hops_(wanted.pattern.hops.value_or(Hops{.least = 1, .most = 1})),
      finds_all_(walk.path->shortest == PathPattern::Shortest::kAll) {
    DLOG_ASSERT(walk.path->relationships.size() == 1, walk.path->relationships.size());
}

Result<bool> ShortestMatcher::run() {
    DLOG_TRY(classify_conditions());
    DLOG_TRY_ASSIGN(const bool is_allowed, allows(Value(start_)));
    const Value* const end = matcher_.bound(end_.variable);
    if (!is_allowed || (end != nullptr && end->kind() != Kind::kNode)) return true;
    const NodePtr only = end == nullptr ? nullptr : end->node();
    walk_.accepts = [this] { return accepts(); };
    if (hops_.least == 0) DLOG_TRY(offer({}, start_));
    if (!goes_on_ || (only && only->id == start_->id)) return goes_on_;
    DLOG_TRY_ASSIGN(const auto areas, find_areas());
    if (!areas) DLOG_TRY(search(only.get()));
    for (std::size_t i = 0; areas && goes_on_ && i < areas->size(); ++i)
        DLOG_TRY(search_area((*areas)[i]));
    return goes_on_;
}

// ---- Conditions

Result<void> ShortestMatcher::classify_conditions() {
    std::vector<ExpressionPtr> conditions;
    split_conditions(matcher_.match_->where, conditions);
    const std::span later(walk_.path + 1, std::to_address(matcher_.match_->paths.end()));
    for (const ExpressionPtr& condition : conditions) {
        // The whole of WHERE is tested once more on each match.
        if (is_random(*condition)) continue;
        const auto is_unknown = [&](const std::string& variable) {
            return variable != end_.variable && matcher_.bound(variable) == nullptr &&
                   uses_variable(*condition, variable);
        };
        const auto binds_operand = [&](const PathPattern& path) {
            return is_unknown(path.variable) ||
                   std::ranges::any_of(path.nodes, is_unknown, &NodePattern::variable) ||
                   std::ranges::any_of(path.relationships, is_unknown,
                                       &RelationshipPattern::variable);
        };
        const auto decides_later = [&](const PathPattern& path) {
            return path.shortest != PathPattern::Shortest::kNo && depends_on_path(*condition, path);
        };
        const bool is_on_path = depends_on_path(*condition, *walk_.path);
        bool is_for_nodes = false;
        if (std::ranges::any_of(later, binds_operand)) {
            if (is_on_path && std::ranges::none_of(later, decides_later))
                return fail(Reason::kUnsupported, condition->at,
                            "this condition on a shortest path uses a variable of a later "
                            "pattern; put the shortest path last in its MATCH");
        } else if (!is_on_path) {
            end_conditions_.push_back(condition.get());
        } else if (is_element_condition(*condition, is_for_nodes)) {
            element_conditions_.push_back({condition.get(), is_for_nodes});
        } else {
            path_conditions_.push_back(condition.get());
        }
    }
    return {};
}

bool ShortestMatcher::is_element_condition(const Expression& condition, bool& is_for_nodes) const {
    if (condition.form != Form::kQuantifier || !condition.parts[1] ||
        (condition.name != "all" && condition.name != "none"))
        return false;
    const Expression& test = *condition.parts[1];
    if (depends_on_path(test, *walk_.path) ||
        (matcher_.bound(end_.variable) == nullptr && uses_variable(test, end_.variable)))
        return false;
    const Expression& list = *condition.parts[0];
    if (list.form == Form::kVariable)
        return list.name == wanted_.pattern.variable && wanted_.pattern.hops.has_value();
    is_for_nodes = list.name == "nodes";
    return list.form == Form::kCall && (is_for_nodes || list.name == "relationships") &&
           list.parts[0]->form == Form::kVariable && list.parts[0]->name == walk_.path->variable;
}

/// A test that is null fails both all() and none().
Result<bool> ShortestMatcher::allows(const Value& element) {
    const Scope outer = matcher_.scope();
    for (const auto& [quantifier, is_for_nodes] : element_conditions_) {
        if (is_for_nodes != (element.kind() == Kind::kNode)) continue;
        const Scope scope{std::span(quantifier->names).first(1), {&element, 1}, &outer};
        DLOG_TRY_ASSIGN(const Value test,
                        matcher_.evaluator_.evaluate(*quantifier->parts[1], scope));
        DLOG_TRY_ASSIGN(const std::optional<bool> truth, truth_of(test));
        if (truth != (quantifier->name == "all")) return false;
    }
    return true;
}

Result<bool> ShortestMatcher::accepts() {
    const auto all_hold = [&](const std::vector<const Expression*>& conditions) -> Result<bool> {
        for (const Expression* const condition : conditions) {
            DLOG_TRY_ASSIGN(const bool holds,
                            matcher_.evaluator_.holds(*condition, matcher_.scope()));
            if (!holds) return false;
        }
        return true;
    };
    if (verdict_ == Verdict::kWrongEnd) {
        DLOG_TRY_ASSIGN(const bool is_wanted_end, all_hold(end_conditions_));
        if (!is_wanted_end) return false;
        verdict_ = Verdict::kWrongPath;
    }
    if (std::ssize(walk_.found[0]) < hops_.least) return false;
    DLOG_TRY_ASSIGN(const bool holds, all_hold(path_conditions_));
    if (holds) verdict_ = Verdict::kAccepted;
    return holds;
}

// ---- Breadth-first search

/// Returns the relationships that a path may take from the node. As in Neo4j, these include the
/// relationships of the other patterns.
Result<ShortestMatcher::Way> ShortestMatcher::relationships_from(const NodePtr& node,
                                                                 const Tree& tree) {
    Way all;
    if (tree.area != nullptr) {
        all = tree.area->relationships.at(node->id);
    } else {
        DLOG_TRY_ASSIGN(all, matcher_.graph_.relationships_of(*node, tree.wanted.hop));
    }
    Way usable;
    for (RelationshipPtr& each : all) {
        DLOG_TRY(matcher_.spend());
        if (!matcher_.fits(tree.wanted, node, each)) continue;
        if (!element_conditions_.empty()) {
            DLOG_TRY_ASSIGN(const bool may_follow, allows(Value(each)));
            if (!may_follow) continue;
            DLOG_TRY_ASSIGN(const bool may_enter, allows(Value(each->other_end(*node))));
            if (!may_enter) continue;
        }
        usable.push_back(std::move(each));
    }
    return usable;
}

Result<void> ShortestMatcher::grow(Tree& tree) {
    ++tree.radius;
    const bool keeps_all = finds_all_ || !path_conditions_.empty();
    for (const NodePtr& from : std::exchange(tree.frontier, {})) {
        DLOG_TRY_ASSIGN(const Way relationships, relationships_from(from, tree));
        for (const RelationshipPtr& each : relationships) {
            const NodePtr& to = each->other_end(*from);
            const auto [place, is_new] = tree.nodes.try_emplace(to->id, to, tree.radius);
            if (is_new) tree.frontier.push_back(to);
            if (is_new || (keeps_all && place->second.distance == tree.radius))
                place->second.last.push_back(each);
        }
    }
    return {};
}

/// Offers the paths to all nodes, the nearest first, or only those to `only` if it is not null.
Result<void> ShortestMatcher::search(const Node* only) {
    Tree tree(start_, wanted_);
    while (!tree.frontier.empty() && tree.radius < hops_.most.value_or(INT64_MAX)) {
        DLOG_TRY(grow(tree));
        for (const NodePtr& end : tree.frontier) {
            if (only != nullptr && only->id != end->id) continue;
            DLOG_TRY(offer_shortest(tree, end));
            if (verdict_ == Verdict::kWrongPath) DLOG_TRY(offer_longer(tree, end, tree.radius + 1));
            if (!goes_on_ || only != nullptr) return {};
        }
    }
    return {};
}

Result<void> ShortestMatcher::search_area(const Area& area) {
    Tree tree(start_, wanted_, &area);
    while (tree.radius < area.length) DLOG_TRY(grow(tree));
    if (!tree.nodes.contains(area.end->id)) return search(area.end.get());
    DLOG_TRY(offer_shortest(tree, area.end));
    if (verdict_ != Verdict::kWrongPath) return {};
    return offer_longer(Tree(start_, wanted_), area.end, area.length + 1);
}

/// Returns the candidate end nodes, or nullopt if there are too many or they depend on the path.
Result<std::optional<std::vector<std::int64_t>>> ShortestMatcher::find_ends() {
    if (const Value* const known = matcher_.bound(end_.variable))
        return std::vector{known->node()->id};
    // This fails if the properties use a variable of the path that is not bound yet.
    const auto wanted = matcher_.wanted_properties(end_.properties);
    if (!wanted || (*wanted && (*wanted)->empty())) return std::nullopt;
    std::vector<std::int64_t> ends;
    if (!*wanted) return ends;
    DLOG_TRY(matcher_.find_nodes(end_, **wanted, [&](const NodePtr& node) -> Result<bool> {
        ends.push_back(node->id);
        return ends.size() <= kEndsMax;
    }));
    if (ends.size() > kEndsMax) return std::nullopt;
    return ends;
}

/// Returns the areas of the reachable end nodes, the nearest first, or nullopt if the search must
/// load the graph.
Result<std::optional<std::vector<ShortestMatcher::Area>>> ShortestMatcher::find_areas() {
    Graph& graph = matcher_.graph_;
    if (!graph.can_find_paths() || !wanted_.properties.empty()) return std::nullopt;
    DLOG_TRY_ASSIGN(const auto ends, find_ends());
    if (!ends) return std::nullopt;
    PathQuery query{
        .from = start_->id,
        .direction = wanted_.hop.direction,
        .types = wanted_.pattern.types,
        .most = hops_.most.value_or(INT64_MAX),
        .finds_all = finds_all_ || !element_conditions_.empty() || !path_conditions_.empty()};
    std::vector<Area> areas;
    for (const std::int64_t id : *ends) {
        query.to = id;
        query.steps_max = static_cast<std::size_t>(std::max<std::int64_t>(matcher_.steps_left_, 0));
        DLOG_TRY_ASSIGN(const auto ways, graph.find_shortest(query));
        if (!ways) return std::nullopt;
        DLOG_TRY(matcher_.spend(ways->steps));
        if (ways->length == 0) continue;
        Area& area = areas.emplace_back(graph.find_node(id), ways->length);
        DLOG_ASSERT(area.end != nullptr, id);
        for (const std::int64_t each : ways->relationships) {
            const RelationshipPtr& relationship = graph.relationship(each);
            area.relationships[relationship->from->id].push_back(relationship);
            area.relationships[relationship->to->id].push_back(relationship);
        }
    }
    std::ranges::sort(areas, {},
                      [](const Area& area) { return std::pair(area.length, area.end->id); });
    return areas;
}

// ---- Paths. They are enumerated with explicit stacks, since one can be as long as the graph.

bool ShortestMatcher::wants_more() const {
    return goes_on_ &&
           (verdict_ == Verdict::kWrongPath || (verdict_ == Verdict::kAccepted && finds_all_));
}

Result<void> ShortestMatcher::offer(Way way, const NodePtr& end) {
    DLOG_TRY(matcher_.spend(way.size()));
    DLOG_TRY_ASSIGN(goes_on_, matcher_.arrive(walk_, 0, std::move(way), end));
    return {};
}

Result<void> ShortestMatcher::offer_shortest(const Tree& tree, const NodePtr& end) {
    struct Place {
        const Tree::Reached* at = nullptr;
        std::size_t next = 0;  ///< index into `at->last`
    };
    verdict_ = Verdict::kWrongEnd;
    std::vector<Place> places = {{.at = &tree.nodes.at(end->id)}};
    // The relationships from the end node back to the node on top of the stack.
    Way back;
    while (!places.empty()) {
        Place& place = places.back();
        if (place.at->distance == 0) {
            DLOG_TRY(offer({back.rbegin(), back.rend()}, end));
            if (!wants_more()) break;
        }
        if (place.next == place.at->last.size()) {
            places.pop_back();
            if (!back.empty()) back.pop_back();
            continue;
        }
        back.push_back(place.at->last[place.next++]);
        places.push_back({.at = &tree.nodes.at(back.back()->other_end(*place.at->node)->id)});
    }
    return {};
}

/// Iterative deepening from `length` on. A search from the end tells which nodes are near enough.
Result<void> ShortestMatcher::offer_longer(const Tree& forward, const NodePtr& end,
                                           std::int64_t length) {
    Tree backward(end, wanted_);
    backward.wanted.hop.direction = flipped(wanted_.hop.direction);
    for (length = std::max(length, hops_.least); length <= hops_.most.value_or(INT64_MAX);
         ++length) {
        while (!backward.frontier.empty() && backward.radius + 1 < length) DLOG_TRY(grow(backward));
        DLOG_TRY_ASSIGN(const bool may_be_longer, offer_trails(forward, backward, end, length));
        if (!may_be_longer || !goes_on_ || verdict_ == Verdict::kAccepted) break;
    }
    return {};
}

/// Offers the paths of exactly this length. Returns false if it is sure that no longer one exists.
Result<bool> ShortestMatcher::offer_trails(const Tree& forward, const Tree& backward,
                                           const NodePtr& end, std::int64_t length) {
    struct Place {
        NodePtr node;
        Way untried;
    };
    DLOG_TRY_ASSIGN(Way first, relationships_from(start_, forward));
    std::vector<Place> places = {{start_, std::move(first)}};
    Way way;
    std::unordered_set<const Relationship*> used;
    bool may_be_longer = false;
    while (!places.empty() && wants_more()) {
        Place& place = places.back();
        if (place.untried.empty()) {
            places.pop_back();
            if (places.empty()) break;
            used.erase(way.back().get());
            way.pop_back();
            continue;
        }
        const RelationshipPtr next = std::move(place.untried.back());
        place.untried.pop_back();
        const NodePtr to = next->other_end(*place.node);
        const auto reached = backward.nodes.find(to->id);
        const bool is_known = reached != backward.nodes.end();
        if (used.contains(next.get()) || (!is_known && backward.frontier.empty())) continue;
        if (!is_known || std::ssize(way) + 1 + reached->second.distance > length) {
            may_be_longer = true;
            continue;
        }
        way.push_back(next);
        used.insert(next.get());
        if (std::ssize(way) == length) DLOG_TRY(offer(way, end));
        DLOG_TRY_ASSIGN(Way untried, relationships_from(to, forward));
        places.push_back({to, std::move(untried)});
    }
    return may_be_longer;
}

}  // namespace dlog::cypher
