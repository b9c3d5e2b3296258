#include "graphs/cypher/interpreter/lookup.h"

#include <algorithm>

#include "base/assert.h"
#include "graphs/cypher/parser/parser.h"

namespace dlog::cypher {

namespace {

bool is_constant(const ExpressionPtr& value) {
    return value->form == Form::kLiteral || value->form == Form::kParameter;
}

/// A boolean property is not selective, since many nodes share each value.
bool is_boolean(const ExpressionPtr& value) {
    return value->form == Form::kLiteral && value->literal.kind() == Kind::kBoolean;
}

/// Whether a pattern's properties can be evaluated before any of its variables is bound.
bool has_constants(const ExpressionPtr& properties) {
    return !properties || std::ranges::all_of(properties->parts, is_constant);
}

/// Whether the node pattern has a selective (non-boolean) property.
bool finds_few(const NodePattern& node) {
    return node.properties && !std::ranges::all_of(node.properties->parts, is_boolean);
}

void add_property(Match& match, const Expression& property, const ExpressionPtr& value) {
    for (PathPattern& path : match.paths)
        for (NodePattern& node : path.nodes)
            if (!node.properties && node.variable == property.parts[0]->name)
                node.properties = make_expression({.form = Form::kMap,
                                                   .at = value->at,
                                                   .names = {property.name},
                                                   .parts = {value}});
}

}  // namespace

std::string lookup_key(const Map& wanted) {
    DLOG_ASSERT(!wanted.empty());
    const auto found = std::ranges::find_if(
        wanted, [](const auto& each) { return each.second.kind() != Kind::kBoolean; });
    return found == wanted.end() ? wanted.begin()->first : found->first;
}

Match with_conditions(Match match) {
    std::vector<ExpressionPtr> conditions;
    split_conditions(match.where, conditions);
    for (const ExpressionPtr& each : conditions) {
        if (each->form != Form::kOperator || each->op != Operator::kEqual) continue;
        for (const std::size_t side : {0U, 1U}) {
            const Expression& property = *each->parts[side];
            const ExpressionPtr& value = each->parts[1 - side];
            if (property.form == Form::kProperty && property.parts[0]->form == Form::kVariable &&
                is_constant(value) && !is_boolean(value))
                add_property(match, property, value);
        }
    }
    return match;
}

bool begins_at_end(const PathPattern& path, bool is_first_bound, bool is_last_bound) {
    if (is_first_bound || is_last_bound) return !is_first_bound;
    // Properties may refer to earlier elements of the path, so reverse it only if all are constant.
    const auto is_free = [](const auto& pattern) { return has_constants(pattern.properties); };
    return !finds_few(path.nodes.front()) && finds_few(path.nodes.back()) &&
           std::ranges::all_of(path.nodes, is_free) &&
           std::ranges::all_of(path.relationships, is_free);
}

bool has_selective_start(const Query& query) {
    for (const Clause& clause : query.parts.front()) {
        const auto* const match = std::get_if<Match>(&clause.what);
        if (match == nullptr) continue;
        const Match narrow = with_conditions(*match);
        const auto& nodes = narrow.paths.front().nodes;
        return finds_few(nodes.front()) || finds_few(nodes.back());
    }
    return false;
}

}  // namespace dlog::cypher
