#include <algorithm>
#include <utility>

#include "base/joined.h"
#include "base/quotes.h"
#include "base/result.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/translator/translator_state.h"

namespace dlog::cypher {

namespace {

/// Converts a pattern's {name: value} map into equality conditions on the variable.
Result<void> add_properties(const std::string& variable, const ExpressionPtr& properties,
                            std::vector<ExpressionPtr>& all) {
    if (!properties) return {};
    const std::uint32_t at = properties->at;
    const ExpressionPtr element =
        make_expression({.form = Form::kVariable, .at = at, .name = variable});
    for (std::size_t i = 0; i < properties->parts.size(); ++i) {
        ExpressionPtr property = make_expression(
            {.form = Form::kProperty, .at = at, .name = properties->names[i], .parts = {element}});
        all.push_back(make_expression({.form = Form::kOperator,
                                       .op = Operator::kEqual,
                                       .at = at,
                                       .parts = {std::move(property), properties->parts[i]}}));
    }
    return {};
}

PathPattern reversed(const PathPattern& path) {
    PathPattern back = path;
    std::ranges::reverse(back.nodes);
    std::ranges::reverse(back.relationships);
    for (RelationshipPattern& each : back.relationships) each.direction = flipped(each.direction);
    return back;
}

std::string type_condition(const RelationshipPattern& pattern, const std::string& alias) {
    if (pattern.types.empty()) return "";
    return alias + ".type IN (" + joined(pattern.types, ", ", sql_string) + ')';
}

/// Returns SQL for the id of an element that came from a list, and so is available only as JSON.
std::string id_in(const std::string& text, const char* tag) {
    return "TRY_CAST(" + std::string(kPropertyFunction) + '(' + text + ", '" + tag +
           "') AS BIGINT)";
}

/// Returns SQL for a relationship's start and end node, as a JSON array. `one` and `other` are the
/// nodes' JSON, and `id` is the id of `one`.
std::string ends_of(const std::string& alias, const std::string& id, const std::string& one,
                    const std::string& other) {
    const auto pair = [](const std::string& from, const std::string& to) {
        return "concat('[', " + from + ", ',', " + to + ", ']')";
    };
    return "CASE WHEN " + alias + ".a = " + id + " THEN " + pair(one, other) + " ELSE " +
           pair(other, one) + " END";
}

}  // namespace

std::string Translator::edges_for(Direction direction) const {
    const std::string edges = " FROM (" + graph_.edges + ')';
    if (direction == Direction::kRight) return "(SELECT *, a AS x, b AS y" + edges + ')';
    if (direction == Direction::kLeft) return "(SELECT *, b AS x, a AS y" + edges + ')';
    return "(SELECT *, a AS x, b AS y" + edges + " UNION ALL SELECT *, b, a" + edges +
           " WHERE a <> b)";
}

const Translator::Variable* Translator::find(const Joins& joins, const std::string& name) const {
    if (const auto added = joins.added.find(name); added != joins.added.end())
        return &added->second;
    const auto known = variables_.find(name);
    return known == variables_.end() ? nullptr : &known->second;
}

/// Adds a separate output column for each part of the variable.
void Translator::add_variable(Joins& joins, const std::string& name, Variable variable) {
    const std::string column = next_name('v');
    joins.added[name] = variable;
    Variable::each_part(variable, [&](const std::string& sql, const char* suffix) {
        joins.columns += ", " + sql + " AS " + column + suffix;
    });
    joins.names[name] = column;
}

void Translator::add_value(Joins& joins, const std::string& name, const std::string& sql) {
    if (const Variable* const known = find(joins, name)) {
        joins.conditions.push_back(key_of({.value = text_of(*known)}) + " = " +
                                   key_of({.value = sql}));
        return;
    }
    add_variable(joins, name, {.value = sql});
}

Result<void> Translator::flush(Joins& joins, bool is_last) {
    const bool is_empty = joins.tables.empty() && joins.conditions.empty() && joins.columns.empty();
    if (!is_empty)
        step("SELECT c.*" + joins.columns + " FROM " + rows_ + " c" + joins.tables +
             (joins.conditions.empty() ? "" : " WHERE " + joined(joins.conditions, " AND ")));
    for (auto& [name, added] : joins.added) {
        const std::string& column = joins.names[name];
        Variable::each_part(added,
                            [&](std::string& part, const char* suffix) { part = column + suffix; });
        variables_[name] = added;
    }
    joins.columns.clear();
    joins.tables.clear();
    joins.conditions.clear();
    joins.added.clear();
    joins.names.clear();
    std::vector<std::string> conditions;
    std::vector<ExpressionPtr> later;
    for (const ExpressionPtr& test : joins.tests) {
        if (!is_last && !knows_variables_of(*test)) {
            later.push_back(test);
            continue;
        }
        DLOG_TRY_ASSIGN(const ExpressionPtr lifted, lift(test));
        DLOG_TRY_ASSIGN(std::string condition, condition_of(*lifted));
        conditions.push_back(std::move(condition));
    }
    joins.tests = std::move(later);
    if (!conditions.empty())
        step("SELECT * FROM " + rows_ + " WHERE " + joined(conditions, " AND "));
    return {};
}

Result<void> Translator::add_match(const Match& match) {
    Joins joins;
    split_conditions(match.where, joins.tests);
    for (const PathPattern& path : match.paths) {
        if (path.shortest != PathPattern::Shortest::kNo)
            return fail(Reason::kUnsupported, path.at,
                        "cypher() in FROM does not support shortest paths; use CALL cypher(...)");
        DLOG_TRY(add_path(path, joins));
    }
    return flush(joins, true);
}

/// Scores a node pattern's selectivity: 4 if it is already bound, otherwise 2 for a property plus 1
/// for a label.
int Translator::selectivity(const NodePattern& node, const Joins& joins) const {
    if (find(joins, node.variable) != nullptr) return 4;
    const bool is_tested = std::ranges::any_of(joins.tests, [&](const ExpressionPtr& test) {
        return test->form == Form::kOperator && test->op == Operator::kEqual &&
               test->parts[0]->form == Form::kProperty &&
               test->parts[0]->parts[0]->name == node.variable;
    });
    return (node.properties || is_tested ? 2 : 0) + (node.labels.empty() ? 0 : 1);
}

/// Joins a path starting from its more selective end. DuckDB cannot estimate the selectivity of a
/// property, so after a property filter each hop is materialized to force the join order.
Result<void> Translator::add_path(const PathPattern& written, Joins& joins) {
    const int first = selectivity(written.nodes.front(), joins);
    const int last = selectivity(written.nodes.back(), joins);
    const bool is_reversed = last > first;
    const int best = std::max(first, last);
    // Scores 2 and 3 mean a property filter. A bound variable (score 4) matches few nodes only if
    // this or an earlier path started at such a filter.
    is_narrow_ = is_narrow_ || best == 2 || best == 3;
    const bool is_stepwise = best >= 2 && is_narrow_;
    const PathPattern path = is_reversed ? reversed(written) : written;
    Elements elements;
    for (std::size_t i = 0; i < path.nodes.size(); ++i) {
        if (i > 0 && path.relationships[i - 1].hops) {
            DLOG_TRY(join_hops(path, i - 1, is_reversed, joins, elements));
            continue;
        }
        if (i > 0 && is_stepwise) {
            DLOG_TRY(flush(joins, false));
            step("SELECT * FROM " + rows_, true);
        }
        DLOG_TRY(join_node(path.nodes[i], joins));
        if (i > 0) {
            DLOG_TRY(join_relationship(path, i - 1, joins));
            elements.push_back({path.relationships[i - 1].variable});
        }
        elements.push_back({path.nodes[i].variable});
    }
    if (path.variable.empty()) return {};
    std::string list;
    for (const Element& element : elements) {
        const Variable& variable = *find(joins, element.variable);
        const std::string part = element.is_list ? variable.value : '[' + text_of(variable) + ']';
        list = list.empty() ? part : "list_concat(" + list + ", " + part + ')';
    }
    if (is_reversed) list = "list_reverse(" + list + ')';
    add_value(joins, path.variable, "'{\"~path\":[' || array_to_string(" + list + ", ',') || ']}'");
    return {};
}

Result<void> Translator::join_node(const NodePattern& node, Joins& joins) {
    const Variable* const known = find(joins, node.variable);
    if (known == nullptr || known->shape != Variable::Shape::kNode) {
        const std::string alias = next_name('n');
        joins.tables += ", (" + graph_.nodes + ") " + alias;
        if (known != nullptr)
            joins.conditions.push_back(alias + ".id = " + id_in(known->value, "~node"));
        add_variable(joins, node.variable,
                     {.shape = Variable::Shape::kNode,
                      .value = alias + ".id",
                      .labels = alias + ".labels",
                      .properties = alias + ".props"});
    }
    const Variable& joined = *find(joins, node.variable);
    for (const std::string& label : node.labels)
        joins.conditions.push_back("list_contains(" + joined.labels + ", " + sql_string(label) +
                                   ')');
    // A node that OPTIONAL MATCH left null matches nothing.
    if (known != nullptr) joins.conditions.push_back(joined.value + " IS NOT NULL");
    return add_properties(node.variable, node.properties, joins.tests);
}

void Translator::differ(const std::string& alias, Joins& joins) const {
    for (const std::string& other : joins.single)
        joins.conditions.push_back(alias + ".id <> " + find(joins, other)->value);
    for (const std::string& others : joins.many)
        joins.conditions.push_back("NOT list_contains(" + find(joins, others)->value + ", " +
                                   alias + ".id)");
}

Result<void> Translator::join_relationship(const PathPattern& path, std::size_t index,
                                           Joins& joins) {
    const RelationshipPattern& pattern = path.relationships[index];
    const Variable from = *find(joins, path.nodes[index].variable);
    const Variable to = *find(joins, path.nodes[index + 1].variable);
    const std::string alias = next_name('r');
    joins.tables += ", " + edges_for(pattern.direction) + ' ' + alias;
    joins.conditions.push_back(alias + ".x = " + from.value);
    joins.conditions.push_back(alias + ".y = " + to.value);
    if (const std::string types = type_condition(pattern, alias); !types.empty())
        joins.conditions.push_back(types);
    differ(alias, joins);
    if (const Variable* const known = find(joins, pattern.variable)) {
        const bool is_element = known->shape == Variable::Shape::kRelationship;
        joins.conditions.push_back(
            alias + ".id = " + (is_element ? known->value : id_in(known->value, "~relationship")));
        // The uniqueness check of this MATCH compares relationship ids, so the id needs a column.
        const std::string id = is_element ? pattern.variable : ' ' + alias;
        if (!is_element) add_variable(joins, id, {.value = alias + ".id"});
        joins.single.push_back(id);
        return add_properties(pattern.variable, pattern.properties, joins.tests);
    }
    Variable made{.shape = Variable::Shape::kRelationship,
                  .value = alias + ".id",
                  .type = alias + ".type",
                  .from = alias + ".a",
                  .to = alias + ".b",
                  .properties = alias + ".props"};
    if (needs_ends_) made.ends = ends_of(alias, from.value, text_of(from), text_of(to));
    add_variable(joins, pattern.variable, std::move(made));
    joins.single.push_back(pattern.variable);
    return add_properties(pattern.variable, pattern.properties, joins.tests);
}

Result<std::string> Translator::define_paths(const RelationshipPattern& pattern,
                                             const std::string& start, bool lists_relationships,
                                             bool lists_path) {
    // Paths start at the distinct start nodes of the input rows, so each is computed once for all
    // rows.
    std::string first = "SELECT DISTINCT " + start + " AS origin, " + start +
                        " AS node, CAST([] AS BIGINT[]) AS way";
    std::string next = "SELECT w.origin, e.y, list_append(w.way, e.id)";
    Variable edge{.shape = Variable::Shape::kRelationship,
                  .value = "e.id",
                  .type = "e.type",
                  .from = "e.a",
                  .to = "e.b",
                  .properties = "e.props"};
    const auto node_at = [](const std::string& alias) {
        return Variable{.shape = Variable::Shape::kNode,
                        .value = alias + ".id",
                        .labels = alias + ".labels",
                        .properties = alias + ".props"};
    };
    const Variable node = node_at("n");
    const bool has_ends = needs_ends_ && (lists_relationships || lists_path);
    if (has_ends) edge.ends = ends_of("e", "o.id", text_of(node_at("o")), text_of(node));
    if (lists_relationships) {
        first += ", CAST([] AS VARCHAR[]) AS found";
        next += ", list_append(w.found, " + text_of(edge) + ')';
    }
    if (lists_path) {
        first += ", CAST([] AS VARCHAR[]) AS steps";
        next += ", list_concat(w.steps, [" + text_of(edge) + ", " + text_of(node) + "])";
    }
    std::string name = next_name('w');
    next += " FROM " + name + " w, " + edges_for(pattern.direction) + " e, (" + graph_.nodes +
            ") n" + (has_ends ? ", (" + graph_.nodes + ") o" : "") +
            " WHERE e.x = w.node AND n.id = e.y AND " + (has_ends ? "o.id = e.x AND " : "") +
            "NOT list_contains(w.way, e.id) AND " + kBudgetFunction + "(len(w.way))";
    if (pattern.hops->most) next += " AND len(w.way) < " + std::to_string(*pattern.hops->most);
    if (const std::string types = type_condition(pattern, "e"); !types.empty())
        next += " AND " + types;
    std::vector<ExpressionPtr> tests;
    DLOG_TRY(add_properties(pattern.variable, pattern.properties, tests));
    const Variables known = std::exchange(variables_, {{pattern.variable, edge}});
    for (const ExpressionPtr& test : tests) {
        if (!knows_variables_of(*test))
            return fail(Reason::kUnsupported, test->at,
                        "cypher() in FROM allows only constant properties on a variable-length "
                        "relationship; use CALL cypher(...)");
        DLOG_TRY_ASSIGN(const std::string condition, condition_of(*test));
        next += " AND " + condition;
    }
    variables_ = known;
    define(name, first + " FROM " + rows_ + " WHERE " + start + " IS NOT NULL UNION ALL " + next);
    return name;
}

Result<void> Translator::join_hops(const PathPattern& path, std::size_t index, bool is_reversed,
                                   Joins& joins, Elements& elements) {
    const RelationshipPattern& pattern = path.relationships[index];
    DLOG_TRY(flush(joins, false));
    step("SELECT * FROM " + rows_, true);
    const std::string start = find(joins, path.nodes[index].variable)->value;
    const bool lists_relationships = is_named(pattern.variable);
    const bool lists_path = !path.variable.empty();
    DLOG_TRY_ASSIGN(const std::string ways,
                    define_paths(pattern, start, lists_relationships, lists_path));
    const std::string alias = next_name('h');
    joins.tables += ", " + ways + ' ' + alias;
    joins.conditions.push_back(alias + ".origin = " + start);
    if (pattern.hops->least > 0)
        joins.conditions.push_back("len(" + alias +
                                   ".way) >= " + std::to_string(pattern.hops->least));
    for (const std::string& other : joins.single)
        joins.conditions.push_back("NOT list_contains(" + alias + ".way, " +
                                   find(joins, other)->value + ')');
    for (const std::string& others : joins.many)
        joins.conditions.push_back("NOT list_has_any(" + alias + ".way, " +
                                   find(joins, others)->value + ')');
    add_variable(joins, ' ' + alias, {.value = alias + ".way"});
    joins.many.push_back(' ' + alias);
    if (lists_path) {
        add_variable(joins, ' ' + alias + 's', {.value = alias + ".steps"});
        elements.push_back({' ' + alias + 's', true});
    }
    if (lists_relationships) {
        const std::string found = alias + ".found";
        add_value(joins, pattern.variable,
                  "'[' || array_to_string(" +
                      (is_reversed ? "list_reverse(" + found + ')' : found) + ", ',') || ']'");
    }
    const NodePattern& end = path.nodes[index + 1];
    DLOG_TRY(join_node(end, joins));
    joins.conditions.push_back(find(joins, end.variable)->value + " = " + alias + ".node");
    return {};
}

}  // namespace dlog::cypher
