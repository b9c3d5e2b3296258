#include "graphs/cypher/interpreter/matcher.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "graphs/cypher/interpreter/lookup.h"
#include "graphs/cypher/interpreter/shortest_matcher.h"

namespace dlog::cypher {

namespace {

List as_list(const std::vector<RelationshipPtr>& relationships, bool is_reversed) {
    List list;
    for (const RelationshipPtr& each : relationships) list.emplace_back(each);
    if (is_reversed) std::ranges::reverse(list);
    return list;
}

}  // namespace

void Matcher::bind(const std::string& name, Value value) {
    names_.push_back(name);
    values_.push_back(std::move(value));
}

void Matcher::unbind() {
    names_.pop_back();
    values_.pop_back();
}

const Value* Matcher::bound(const std::string& name) const {
    return scope().find(name);
}

Result<void> Matcher::spend(std::size_t steps) {
    evaluator_.look();
    steps_left_ -= static_cast<std::int64_t>(steps);
    if (steps_left_ >= 0) return {};
    return fail(Reason::kLimitExceeded, match_->paths.front().at,
                "the query examines more than " + std::to_string(kStepsMax) +
                    " elements; add a length bound such as *1..5, or a label");
}

Result<void> Matcher::find(const Match& match, const Scope& scope, const Found& found) {
    match_ = &match;
    found_ = &found;
    outer_ = &scope;
    DLOG_TRY(find_path(0));
    // Backtracking must have undone every binding.
    DLOG_ASSERT(names_.empty() && used_.empty(), names_.size(), used_.size());
    return {};
}

Result<bool> Matcher::find_path(std::size_t index) {
    if (index == match_->paths.size()) {
        const Scope all = scope();
        if (match_->where) {
            DLOG_TRY_ASSIGN(const bool holds, evaluator_.holds(*match_->where, all));
            if (!holds) return true;
        }
        return (*found_)(all);
    }
    const auto knows = [&](const ExpressionPtr& properties) {
        return !properties || knows_variables_of(*properties);
    };
    Walk walk{.path = &match_->paths[index]};
    walk.found.resize(walk.path->relationships.size());
    const auto& nodes = walk.path->nodes;
    DLOG_ASSERT(nodes.size() == walk.path->relationships.size() + 1, nodes.size());
    // Properties may refer to earlier elements of the path, as in (a)-->(b {x: a.x}).
    walk.is_reversed =
        begins_at_end(*walk.path, bound(nodes.front().variable) != nullptr,
                      bound(nodes.back().variable) != nullptr) &&
        std::ranges::all_of(nodes, knows, &NodePattern::properties) &&
        std::ranges::all_of(walk.path->relationships, knows, &RelationshipPattern::properties);
    return begin(walk);
}

bool Matcher::knows_variables_of(const Expression& expression) const {
    if (expression.form == Form::kVariable) return bound(expression.name) != nullptr;
    return expression.subquery == nullptr &&
           std::ranges::all_of(expression.parts, [&](const ExpressionPtr& part) {
               return part == nullptr || knows_variables_of(*part);
           });
}

/// Evaluates the properties that an element must have. Returns nullopt if one is null, since null
/// never matches.
Result<std::optional<Map>> Matcher::wanted_properties(const ExpressionPtr& properties) {
    if (!properties) return Map();
    DLOG_TRY_ASSIGN(const Value value, evaluator_.evaluate(*properties, scope()));
    if (value.kind() != Kind::kMap)
        return fail(Reason::kInvalidArgumentType, properties->at, "properties must be a map");
    for (const auto& [name, each] : value.map())
        if (each.is_null()) return std::nullopt;
    return value.map();
}

bool Matcher::has_properties(const Map& properties, const Map& wanted) {
    return std::ranges::all_of(wanted, [&](const auto& each) {
        const auto found = properties.find(each.first);
        return found != properties.end() && equals(found->second, each.second) == true;
    });
}

Result<bool> Matcher::begin(Walk& walk) {
    const NodePattern& first = walk.path->nodes[walk.node_index(0)];
    if (const Value* const known = bound(first.variable)) {
        // The variable is null: nothing matches.
        if (known->kind() != Kind::kNode) return true;
        return visit(walk, 0, NodePtr(known->node()));
    }
    DLOG_TRY_ASSIGN(const std::optional<Map> wanted, wanted_properties(first.properties));
    if (!wanted) return true;
    bool goes_on = true;
    DLOG_TRY(find_nodes(first, *wanted, [&](const NodePtr& node) -> Result<bool> {
        DLOG_TRY_ASSIGN(goes_on, visit(walk, 0, node));
        return goes_on;
    }));
    return goes_on;
}

Result<void> Matcher::find_nodes(const NodePattern& pattern, const Map& wanted,
                                 const Candidate& use) {
    const std::string label = pattern.labels.empty() ? "" : pattern.labels.front();
    if (wanted.empty()) return graph_.find_nodes(label, "", Value(), use);
    const std::string key = lookup_key(wanted);
    return graph_.find_nodes(label, key, wanted.at(key), use);
}

/// Checks a node that the traversal has reached against its pattern, and continues if it matches.
Result<bool> Matcher::visit(Walk& walk, std::size_t step, const NodePtr& node) {
    DLOG_TRY(spend());
    const NodePattern& pattern = walk.path->nodes[walk.node_index(step)];
    const Value* const known = bound(pattern.variable);
    if (known != nullptr && (known->kind() != Kind::kNode || known->node()->id != node->id))
        return true;
    if (node->is_deleted) return true;
    for (const std::string& label : pattern.labels)
        if (!node->has_label(label)) return true;
    DLOG_TRY_ASSIGN(const std::optional<Map> wanted, wanted_properties(pattern.properties));
    if (!wanted || !has_properties(node->properties, *wanted)) return true;
    if (known != nullptr) return go_on(walk, step, node);
    bind(pattern.variable, Value(node));
    auto goes_on = go_on(walk, step, node);
    unbind();
    return goes_on;
}

Result<bool> Matcher::go_on(Walk& walk, std::size_t step, const NodePtr& node) {
    if (step == walk.path->relationships.size()) return end(walk);
    const RelationshipPattern& pattern = walk.path->relationships[walk.relationship_index(step)];
    DLOG_TRY_ASSIGN(std::optional<Map> properties, wanted_properties(pattern.properties));
    if (!properties) return true;
    const std::string& next = walk.path->nodes[walk.node_index(step + 1)].variable;
    const Wanted wanted{
        .pattern = pattern,
        .hop = {.direction = walk.is_reversed ? flipped(pattern.direction) : pattern.direction,
                .types = pattern.types,
                .has_properties = graph_.needs().of(pattern.variable).properties,
                .ends = graph_.needs().of(next)},
        .properties = *std::move(properties)};
    if (walk.path->shortest != PathPattern::Shortest::kNo)
        return ShortestMatcher(*this, walk, node, wanted).run();
    return pattern.hops ? follow_many(walk, step, node, wanted)
                        : follow_one(walk, step, node, wanted);
}

bool Matcher::is_used(const RelationshipPtr& relationship) const {
    return std::ranges::find(used_, relationship.get()) != used_.end();
}

bool Matcher::fits(const Wanted& wanted, const NodePtr& from,
                   const RelationshipPtr& relationship) const {
    const bool is_out = relationship->from->id == from->id;
    const bool is_in = relationship->to->id == from->id;
    if (wanted.hop.direction == Direction::kRight && !is_out) return false;
    if (wanted.hop.direction == Direction::kLeft && !is_in) return false;
    const auto& types = wanted.pattern.types;
    if (!types.empty() && std::ranges::find(types, relationship->type) == types.end()) return false;
    return !relationship->is_deleted && has_properties(relationship->properties, wanted.properties);
}

Result<bool> Matcher::follow_one(Walk& walk, std::size_t step, const NodePtr& node,
                                 const Wanted& wanted) {
    DLOG_TRY_ASSIGN(const auto relationships, graph_.relationships_of(*node, wanted.hop));
    for (const RelationshipPtr& each : relationships) {
        DLOG_TRY(spend());
        if (!fits(wanted, node, each) || is_used(each)) continue;
        used_.push_back(each.get());
        auto goes_on = arrive(walk, step, {each}, each->other_end(*node));
        used_.pop_back();
        if (!goes_on || !*goes_on) return goes_on;
    }
    return true;
}

/// Binds the relationship variable and continues at the node that the relationships lead to.
Result<bool> Matcher::arrive(Walk& walk, std::size_t step, std::vector<RelationshipPtr> way,
                             const NodePtr& node) {
    const std::size_t index = walk.relationship_index(step);
    const RelationshipPattern& pattern = walk.path->relationships[index];
    Value value = pattern.hops ? Value(as_list(way, walk.is_reversed)) : Value(way.front());
    const Value* const known = bound(pattern.variable);
    if (known != nullptr && order(*known, value) != 0) return true;
    const bool is_new = known == nullptr;
    walk.found[index] = std::move(way);
    if (is_new) bind(pattern.variable, std::move(value));
    auto goes_on = visit(walk, step + 1, node);
    if (is_new) unbind();
    return goes_on;
}

/// Enumerates all paths without repeated relationships, depth first. Uses an explicit stack, since
/// paths can be long.
Result<bool> Matcher::follow_many(Walk& walk, std::size_t step, const NodePtr& node,
                                  const Wanted& wanted) {
    struct Place {
        NodePtr node;
        std::vector<RelationshipPtr> relationships = {};
        std::size_t next = 0;
    };
    const Hops& hops = *wanted.pattern.hops;
    if (hops.least == 0) {
        DLOG_TRY_ASSIGN(const bool goes_on, arrive(walk, step, {}, node));
        if (!goes_on) return false;
    }
    std::vector<RelationshipPtr> way;
    std::vector<Place> places;
    const std::size_t used_before = used_.size();
    const auto enter = [&](const NodePtr& next) -> Result<void> {
        Place place{.node = next};
        // At the maximum length, the node's relationships need not be loaded.
        if (!hops.most || static_cast<std::int64_t>(way.size()) < *hops.most) {
            DLOG_TRY_ASSIGN(place.relationships, graph_.relationships_of(*next, wanted.hop));
        }
        places.push_back(std::move(place));
        return {};
    };
    DLOG_TRY(enter(node));
    while (!places.empty()) {
        Place& at = places.back();
        if (at.next == at.relationships.size()) {
            places.pop_back();
            if (!way.empty()) way.pop_back();
            if (used_.size() > used_before) used_.pop_back();
            continue;
        }
        const RelationshipPtr& each = at.relationships[at.next++];
        DLOG_TRY(spend());
        if (!fits(wanted, at.node, each) || is_used(each)) continue;
        const NodePtr to = each->other_end(*at.node);
        way.push_back(each);
        used_.push_back(each.get());
        if (static_cast<std::int64_t>(way.size()) >= hops.least) {
            DLOG_TRY(spend(way.size()));  // the whole path is copied
            DLOG_TRY_ASSIGN(const bool goes_on, arrive(walk, step, way, to));
            if (!goes_on) {
                used_.resize(used_before);
                return false;
            }
        }
        DLOG_TRY(enter(to));
    }
    return true;
}

Result<bool> Matcher::end(const Walk& walk) {
    const auto go_to_next = [&]() -> Result<bool> {
        if (walk.accepts) {
            DLOG_TRY_ASSIGN(const bool is_accepted, walk.accepts());
            if (!is_accepted) return true;
        }
        return find_path(static_cast<std::size_t>(walk.path - match_->paths.data()) + 1);
    };
    if (walk.path->variable.empty()) return go_to_next();
    Path path;
    path.nodes.push_back(bound(walk.path->nodes.front().variable)->node());
    for (const auto& found : walk.found) {
        std::vector<RelationshipPtr> way = found;
        if (walk.is_reversed) std::ranges::reverse(way);
        for (RelationshipPtr& each : way) {
            path.nodes.push_back(each->other_end(*path.nodes.back()));
            path.relationships.push_back(std::move(each));
        }
    }
    bind(walk.path->variable, Value(std::move(path)));
    auto goes_on = go_to_next();
    unbind();
    return goes_on;
}

}  // namespace dlog::cypher
