#include "graphs/cypher/interpreter/used_properties.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"

namespace dlog::cypher {

namespace {

/// Returns the parts that an expression reads from element operands, or nullopt if the elements may
/// escape through it.
std::optional<Parts> parts_read_by(const Expression& expression) {
    const std::string& name = expression.name;
    switch (expression.form) {
        case Form::kProperty:
            return Parts{.properties = true};
        case Form::kHasLabels:
            return Parts{.labels = true};
        case Form::kOperator:
            if (expression.op == Operator::kEqual || expression.op == Operator::kNotEqual ||
                expression.op == Operator::kIsNull || expression.op == Operator::kIsNotNull)
                return Parts();
            return std::nullopt;
        case Form::kCall:
            if (name == "labels") return Parts{.labels = true};
            if (name == "keys" || name == "properties") return Parts{.properties = true};
            if (name == "count" || name == "id" || name == "length" || name == "size" ||
                name == "type")
                return Parts();
            return std::nullopt;
        default:
            return std::nullopt;
    }
}

/// AST visitor for read-only queries.
class NeedsGatherer {
  public:
    void add(const Query& query) {
        for (const Part& part : query.parts)
            for (const Clause& clause : part) add(clause);
    }

    /// Returns the parts that the query reads, by variable. Returns nullopt if the query can also
    /// reach an element indirectly, such as through a path.
    std::optional<std::map<std::string, Parts>> take() && {
        // If a path is passed on as a value, its elements can be read. So can a relationship's end
        // nodes.
        const auto is_passed_on = [&](const std::string& name) { return passed_.contains(name); };
        if (has_empty_hop_ || std::ranges::any_of(with_nodes_, is_passed_on)) return std::nullopt;
        for (const std::string& name : passed_) need(name, kAllParts);
        return std::move(parts_);
    }

  private:
    void need(const std::string& variable, Parts more) {
        Parts& parts = parts_[variable];
        parts = parts.with(more);
    }

    void add(const Clause& clause) {
        if (const auto* const match = std::get_if<Match>(&clause.what)) {
            for (const PathPattern& path : match->paths) add(path);
            return add(match->where);
        }
        if (const auto* const unwind = std::get_if<Unwind>(&clause.what)) return add(unwind->list);
        if (const auto* const call = std::get_if<Call>(&clause.what)) return add(*call->query);
        DLOG_ASSERT(std::holds_alternative<Projection>(clause.what), clause.at);
        add(std::get<Projection>(clause.what));
    }

    void add(const PathPattern& path) {
        with_nodes_.insert(path.variable);
        for (const NodePattern& node : path.nodes) {
            need(node.variable,
                 {.labels = !node.labels.empty(), .properties = node.properties != nullptr});
            add(node.properties);
        }
        for (const RelationshipPattern& each : path.relationships) {
            with_nodes_.insert(each.variable);
            need(each.variable, {.properties = each.properties != nullptr});
            add(each.properties);
            has_empty_hop_ = has_empty_hop_ || (each.hops && each.hops->least == 0);
        }
    }

    void add(const Projection& projection) {
        for (const Item& item : projection.items) {
            const bool is_kept =
                item.value->form == Form::kVariable && item.value->name == item.name;
            if (projection.is_return || !is_kept) add(item.value);
        }
        for (const Item& item : projection.groups) add(item.value);
        for (const Item& item : projection.aggregates) add(item.value);
        for (const SortKey& key : projection.order) add(key.value);
        add(projection.where);
    }

    void add(const ExpressionPtr& expression) {
        if (!expression) return;
        if (expression->form == Form::kVariable) passed_.insert(expression->name);
        if (expression->subquery) add(*expression->subquery);
        const std::optional<Parts> read = parts_read_by(*expression);
        for (const ExpressionPtr& part : expression->parts) {
            if (read && part && part->form == Form::kVariable)
                need(part->name, *read);
            else
                add(part);
        }
    }

    std::map<std::string, Parts> parts_;
    /// The variables whose values are passed on to a list, another variable or the result.
    std::set<std::string> passed_;
    /// The variables of paths and relationships.
    std::set<std::string> with_nodes_;
    /// A `*0..` pattern can bind a node to a second variable without a hop that loads that
    /// variable's parts.
    bool has_empty_hop_ = false;
};

}  // namespace

UsedProperties::UsedProperties(const Query& query) {
    // A write stores modified elements in full, and also the end nodes of new relationships.
    if (query.is_writing()) return;
    NeedsGatherer gatherer;
    gatherer.add(query);
    by_variable_ = std::move(gatherer).take();
}

Parts UsedProperties::of(const std::string& variable) const {
    if (!by_variable_) return kAllParts;
    const auto found = by_variable_->find(variable);
    return found == by_variable_->end() ? kAllParts : found->second;
}

}  // namespace dlog::cypher
