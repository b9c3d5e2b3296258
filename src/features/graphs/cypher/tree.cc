#include "graphs/cypher/tree.h"

#include <algorithm>
#include <set>
#include <utility>

namespace dlog::cypher {

namespace {

/// Visits clauses and gathers their expressions.
struct ExpressionGatherer {
    std::vector<const Expression*> all = {};
    /// The variables of patterns, which may be outer ones.
    std::set<std::string> variables = {};

    void add(const ExpressionPtr& expression) {
        if (expression) all.push_back(expression.get());
    }
    void add_element(const auto& element) {
        variables.insert(element.variable);
        add(element.properties);
    }
    void add(const PathPattern& path) {
        for (const NodePattern& node : path.nodes) add_element(node);
        for (const RelationshipPattern& each : path.relationships) add_element(each);
    }
    void add(const std::vector<Assignment>& assignments) {
        for (const Assignment& one : assignments) {
            add(one.target);
            add(one.value);
        }
    }
    void add(const std::vector<Item>& items) {
        for (const Item& item : items) add(item.value);
    }
    void add(const Query& query) {
        for (const Part& part : query.parts)
            for (const Clause& clause : part) std::visit(*this, clause.what);
    }

    void operator()(const Match& match) {
        for (const PathPattern& path : match.paths) add(path);
        add(match.where);
    }
    void operator()(const Unwind& unwind) { add(unwind.list); }
    void operator()(const Projection& projection) {
        add(projection.items);
        add(projection.groups);
        add(projection.aggregates);
        for (const SortKey& key : projection.order) add(key.value);
        add(projection.skip);
        add(projection.limit);
        add(projection.where);
    }
    void operator()(const Create& create) {
        for (const PathPattern& path : create.paths) add(path);
    }
    void operator()(const Merge& merge) {
        add(merge.path);
        add(merge.on_create);
        add(merge.on_match);
    }
    void operator()(const Set& set) { add(set.assignments); }
    void operator()(const Delete& removal) {
        for (const ExpressionPtr& value : removal.values) add(value);
    }
    void operator()(const Foreach& loop) {
        add(loop.each.list);
        add(*loop.body);
    }
    void operator()(const Call& call) { add(*call.query); }
};

}  // namespace

bool Clause::is_writing() const {
    if (const auto* const call = std::get_if<Call>(&what)) return call->query->is_writing();
    return std::holds_alternative<Create>(what) || std::holds_alternative<Merge>(what) ||
           std::holds_alternative<Set>(what) || std::holds_alternative<Delete>(what) ||
           std::holds_alternative<Foreach>(what);
}

bool Query::is_writing() const {
    for (const Part& part : parts)
        for (const Clause& clause : part)
            if (clause.is_writing()) return true;
    return false;
}

bool imports_outer(const Call& call, const Part& part) {
    const auto* const first = std::get_if<Projection>(&part.front().what);
    return call.has_imports || (first != nullptr && !first->is_return);
}

std::vector<const Expression*> expressions_of(const Query& query) {
    ExpressionGatherer gatherer;
    gatherer.add(query);
    return std::move(gatherer.all);
}

bool uses_variable(const Expression& expression, const std::string& variable) {
    if (expression.form == Form::kVariable) return expression.name == variable;
    ExpressionGatherer inner;
    if (expression.subquery) inner.add(*expression.subquery);
    const std::size_t scoped = first_scoped_part(expression);
    const bool is_hidden =
        scoped < expression.parts.size() && std::ranges::contains(expression.names, variable);
    for (std::size_t i = 0; i < (is_hidden ? scoped : expression.parts.size()); ++i)
        inner.add(expression.parts[i]);
    return inner.variables.contains(variable) ||
           std::ranges::any_of(
               inner.all, [&](const Expression* part) { return uses_variable(*part, variable); });
}

bool is_random(const Expression& expression) {
    if (expression.form == Form::kCall && expression.name == "rand") return true;
    return std::ranges::any_of(expression.parts, [](const ExpressionPtr& part) {
        return part != nullptr && is_random(*part);
    });
}

void split_conditions(const ExpressionPtr& condition, std::vector<ExpressionPtr>& all) {
    if (!condition) return;
    if (condition->form == Form::kOperator && condition->op == Operator::kAnd) {
        for (const ExpressionPtr& part : condition->parts) split_conditions(part, all);
        return;
    }
    all.push_back(condition);
}

}  // namespace dlog::cypher
