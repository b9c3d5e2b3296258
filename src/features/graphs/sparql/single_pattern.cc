#include "graphs/sparql/single_pattern.h"

#include <cstddef>
#include <map>
#include <utility>

namespace dlog::sparql {

namespace {

/// Returns null unless the SELECT consists of a single triple pattern.
const Triple* only_triple(const Select& select) {
    const Group& group = *select.where;
    if (select.is_distinct || select.is_grouped || !select.having.empty() ||
        !select.order.empty() || select.limit || select.offset > 0 || select.values ||
        !group.filters.empty() || group.parts.size() != 1)
        return nullptr;
    const auto* const part = std::get_if<Triples>(&group.parts.front());
    if (part == nullptr || part->triples.size() != 1 || part->triples.front().path) return nullptr;
    return &part->triples.front();
}

}  // namespace

std::optional<schema::TriplePattern> single_pattern(const Query& query) {
    if (query.form != Query::Form::kSelect || query.dataset.is_given()) return std::nullopt;
    const Triple* const triple = only_triple(query.select);
    if (triple == nullptr || query.select.projections.empty()) return std::nullopt;
    // The default graph's name is empty.
    schema::TriplePattern pattern{.conditions = {{.column = "graph", .term = ""}}, .outputs = {}};
    std::map<int, std::string> columns;
    for (const auto& [node, column] :
         {std::pair(&triple->subject, "subject"), std::pair(&triple->predicate, "predicate"),
          std::pair(&triple->object, "object")}) {
        if (!node->is_variable())
            pattern.conditions.push_back({.column = column, .term = node->term});
        else if (!columns.emplace(node->variable, column).second)
            return std::nullopt;
    }
    for (const Projection& projection : query.select.projections) {
        const auto found = columns.find(projection.variable);
        if (projection.expression || found == columns.end()) return std::nullopt;
        pattern.outputs.push_back(
            {.column = found->second,
             .variable = query.variables[static_cast<std::size_t>(projection.variable)]});
    }
    return pattern;
}

}  // namespace dlog::sparql
