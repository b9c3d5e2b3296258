/// The clauses that change the graph: CREATE, MERGE, SET, REMOVE, DELETE and FOREACH.
#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "base/sorted.h"
#include "graphs/cypher/interpreter/interpreter.h"
#include "graphs/cypher/interpreter/lookup.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/operators.h"

namespace dlog::cypher {

namespace {

/// Fails if a property cannot hold the value.
Result<void> check_storable(const Value& value, std::uint32_t at, bool is_in_list = false) {
    const bool is_list = value.kind() == Kind::kList;
    const bool is_plain = value.kind() != Kind::kMap && value.kind() != Kind::kNode &&
                          value.kind() != Kind::kRelationship && value.kind() != Kind::kPath;
    if (!is_plain || (is_list && is_in_list) || (is_in_list && value.is_null()))
        return fail(Reason::kInvalidPropertyType, at,
                    "a property must be a number, string, boolean, temporal value or a list of "
                    "these, not " +
                        std::string(describe(value.kind())) + (is_in_list ? " in a list" : ""));
    if (is_list)
        for (const Value& each : value.list()) DLOG_TRY(check_storable(each, at, true));
    return {};
}

std::size_t place_of_name(const std::vector<std::string>& names, const std::string& name) {
    return static_cast<std::size_t>(std::ranges::find(names, name) - names.begin());
}

/// Adds a column for each element of the path. Anonymous elements are included, since path values
/// contain them.
void add_columns(const PathPattern& path, Table& table) {
    const auto add = [&](const std::string& name) {
        if (!name.empty() && std::ranges::find(table.names, name) == table.names.end())
            table.names.push_back(name);
    };
    for (const NodePattern& node : path.nodes) add(node.variable);
    for (const RelationshipPattern& each : path.relationships) add(each.variable);
    add(path.variable);
    for (auto& row : table.rows) row.resize(table.names.size());
}

/// Fails if a node variable is null, since `create_path` would treat it as a node to create.
Result<void> check_ends(const PathPattern& path, const Table& table) {
    for (const NodePattern& node : path.nodes) {
        const std::size_t place = place_of_name(table.names, node.variable);
        if (place == table.names.size()) continue;
        for (const auto& row : table.rows)
            if (row[place].is_null())
                return fail(Reason::kInvalidArgumentValue, node.at,
                            node.variable + " is null and cannot be a relationship's end node");
    }
    return {};
}

}  // namespace

std::uint64_t hash_of(std::string_view text) {
    std::uint64_t hash = 0xcbf29ce484222325U;  // FNV-1a
    for (const char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3U;
    hash = (hash ^ (hash >> 32)) * 0xd6e8feb86659fd93U;
    hash = (hash ^ (hash >> 32)) * 0xd6e8feb86659fd93U;
    return hash ^ (hash >> 32);
}

std::int64_t Interpreter::new_id(const std::string& description) {
    for (std::uint64_t attempt = 0;; ++attempt) {
        const std::uint64_t bits = description.empty()
                                       ? ids_.random()
                                       : hash_of(description + '#' + std::to_string(attempt));
        const auto id = static_cast<std::int64_t>(bits & Ids::kMask);
        if (!graph_.has(id) && !ids_.taken.contains(id)) return id;
    }
}

Result<Map> Interpreter::new_properties(const ExpressionPtr& properties, const Scope& scope) {
    if (!properties) return Map();
    DLOG_TRY_ASSIGN(const Value value, evaluator_.evaluate(*properties, scope));
    if (value.kind() != Kind::kMap)
        return fail(Reason::kInvalidArgumentType, properties->at, "properties must be a map");
    Map all = value.map();
    std::erase_if(all, [](const auto& each) { return each.second.is_null(); });
    for (const auto& [name, each] : all) {
        DLOG_TRY(check_storable(each, properties->at));
        DLOG_TRY(evaluator_.count_text({&each, 1}, written_bytes_));
    }
    return all;
}

Result<NodePtr> Interpreter::create_node(const NodePattern& pattern, const Scope& scope,
                                         const std::string& description) {
    DLOG_TRY_ASSIGN(Map properties, new_properties(pattern.properties, scope));
    std::string whole;
    if (!description.empty()) {
        std::vector<std::string> labels = pattern.labels;
        std::ranges::sort(labels);
        whole = description;
        for (const std::string& label : labels) whole += ':' + label;
        whole += encode(Value(properties));
    }
    return graph_.create_node(new_id(whole), pattern.labels, std::move(properties));
}

Result<void> Interpreter::create_path(const PathPattern& path,
                                      const std::vector<std::string>& names,
                                      std::vector<Value>& row, bool is_merged) {
    const auto cell = [&](const std::string& name) -> Value& {
        const std::size_t place = place_of_name(names, name);
        // `add_columns` has added a column for each element.
        DLOG_ASSERT(place < row.size(), name);
        return row[place];
    };
    // Two queries that merge the same pattern at the same nodes generate the same ids, so the log
    // rejects one of them.
    std::string description = is_merged ? "merge" : "";
    for (const NodePattern& node : path.nodes)
        if (is_merged && !cell(node.variable).is_null())
            description += '(' + std::to_string(cell(node.variable).node()->id) + ')';
    Path made;
    for (std::size_t i = 0; i < path.nodes.size(); ++i) {
        const NodePattern& pattern = path.nodes[i];
        Value& node = cell(pattern.variable);
        if (node.is_null()) {
            const std::string own = is_merged ? description + std::to_string(i) : "";
            DLOG_TRY_ASSIGN(NodePtr created, create_node(pattern, {names, row}, own));
            node = Value(std::move(created));
        } else if (node.kind() != Kind::kNode) {
            return fail(Reason::kInvalidArgumentType, pattern.at,
                        pattern.variable + " is not a node");
        } else if (node.node()->is_deleted) {
            return fail(Reason::kDeletedEntityAccess, pattern.at,
                        pattern.variable + " has been deleted by this query");
        }
        made.nodes.push_back(node.node());
    }
    for (std::size_t i = 0; i < path.relationships.size(); ++i) {
        const RelationshipPattern& pattern = path.relationships[i];
        // `bind` ensures that a new relationship has exactly one type.
        DLOG_ASSERT(pattern.types.size() == 1, pattern.types.size());
        DLOG_TRY_ASSIGN(Map properties, new_properties(pattern.properties, {names, row}));
        const bool is_left = pattern.direction == Direction::kLeft;
        NodePtr from = made.nodes[is_left ? i + 1 : i];
        NodePtr to = made.nodes[is_left ? i : i + 1];
        std::string own;
        if (is_merged)
            own = "merge " + pattern.types[0] + ' ' + std::to_string(from->id) + ' ' +
                  std::to_string(to->id) + encode(Value(properties));
        auto relationship = graph_.create_relationship(
            new_id(own), pattern.types[0], std::move(from), std::move(to), std::move(properties));
        cell(pattern.variable) = Value(relationship);
        made.relationships.push_back(std::move(relationship));
    }
    if (!path.variable.empty()) cell(path.variable) = Value(std::move(made));
    return graph_.check_size();
}

Result<void> Interpreter::create(const Create& create, Table& table) {
    for (const PathPattern& path : create.paths) DLOG_TRY(check_ends(path, table));
    for (const PathPattern& path : create.paths) add_columns(path, table);
    for (auto& row : table.rows)
        for (const PathPattern& path : create.paths)
            DLOG_TRY(create_path(path, table.names, row, false));
    return {};
}

Result<void> Interpreter::expect_nodes(const PathPattern& path,
                                       const std::vector<std::string>& known, const Table& table) {
    const auto is_known = [&](const NodePattern& node) {
        return std::ranges::find(known, node.variable) != known.end();
    };
    const bool is_reversed =
        begins_at_end(path, is_known(path.nodes.front()), is_known(path.nodes.back()));
    const NodePattern& first = is_reversed ? path.nodes.back() : path.nodes.front();
    if (is_known(first) || !first.properties || first.properties->names.empty()) return {};
    std::string key;
    std::vector<Value> values;
    for (const auto& row : table.rows) {
        const auto wanted = evaluator_.evaluate(*first.properties, {table.names, row});
        // A property may refer to a node of the same pattern, or fail to evaluate. Leave both cases
        // to the matcher.
        if (!wanted || wanted->kind() != Kind::kMap) return {};
        if (values.empty()) key = lookup_key(wanted->map());
        const Value& value = wanted->map().at(key);
        if (!value.is_null()) values.push_back(value);
    }
    if (values.empty()) return {};
    return graph_.expect_nodes(first.labels.empty() ? "" : first.labels[0], key, values);
}

Result<void> Interpreter::merge(const Merge& merge, Table& table) {
    DLOG_TRY(check_ends(merge.path, table));
    DLOG_TRY(expect_nodes(merge.path, table.names, table));
    const Match pattern{.paths = {merge.path}};
    const std::vector<std::string> before = table.names;
    add_columns(merge.path, table);
    std::vector<std::vector<Value>> rows;
    std::size_t bytes = 0;
    const auto check = [&](const ExpressionPtr& properties, const Scope& scope) -> Result<void> {
        if (!properties) return {};
        DLOG_TRY_ASSIGN(const Value value, evaluator_.evaluate(*properties, scope));
        for (const auto& [name, each] : value.map())
            if (each.is_null())
                return fail(Reason::kMergeReadOwnWrites, properties->at,
                            "cannot MERGE on property " + name + " because it is null");
        return {};
    };
    const auto add_row = [&](const Scope& found) -> Result<bool> {
        auto& made = rows.emplace_back();
        for (const std::string& name : table.names) made.push_back(*found.find(name));
        DLOG_TRY(evaluator_.count_text(made, bytes));
        return true;
    };
    for (auto& row : table.rows) {
        const Scope known{before, std::span(row).first(before.size())};
        for (const NodePattern& node : merge.path.nodes) DLOG_TRY(check(node.properties, known));
        for (const auto& each : merge.path.relationships) DLOG_TRY(check(each.properties, known));
        const std::size_t first = rows.size();
        DLOG_TRY(Matcher(graph_, evaluator_, steps_left_).find(pattern, known, add_row));
        const bool is_found = rows.size() > first;
        if (!is_found) {
            DLOG_TRY(create_path(merge.path, table.names, row, true));
            rows.push_back(std::move(row));
        }
        for (std::size_t i = first; i < rows.size(); ++i)
            DLOG_TRY(assign(is_found ? merge.on_match : merge.on_create, {table.names, rows[i]}));
    }
    table.rows = std::move(rows);
    return {};
}

Result<void> Interpreter::set(const Set& set, Table& table) {
    for (const auto& row : table.rows) DLOG_TRY(assign(set.assignments, {table.names, row}));
    return {};
}

Result<void> Interpreter::assign(const std::vector<Assignment>& all, const Scope& scope) {
    for (const Assignment& one : all) DLOG_TRY(assign(one, scope));
    return {};
}

Result<void> Interpreter::assign(const Assignment& one, const Scope& scope) {
    using Kind = Assignment::Kind;
    DLOG_TRY_ASSIGN(const Value target, evaluator_.evaluate(*one.target, scope));
    if (target.is_null()) return {};
    const bool is_node = target.kind() == cypher::Kind::kNode;
    if (!is_node && target.kind() != cypher::Kind::kRelationship)
        return fail(Reason::kInvalidArgumentType, one.at,
                    "only nodes and relationships can be updated, not " +
                        std::string(describe(target.kind())));
    if (one.kind == Kind::kAddLabels || one.kind == Kind::kRemoveLabels) {
        if (!is_node) return fail(Reason::kInvalidArgumentType, one.at, "only nodes have labels");
        auto& labels = target.node()->labels;
        for (const std::string& label : one.labels) std::erase(labels, label);
        if (one.kind == Kind::kAddLabels)
            labels.insert(labels.end(), one.labels.begin(), one.labels.end());
        sort_unique(labels);
        graph_.note_change(target.node());
        return {};
    }
    auto known = properties_of(target);
    if (!known) return fail(known.error().reason, one.at, known.error().message);
    DLOG_TRY_ASSIGN(const Value value, evaluator_.evaluate(*one.value, scope));
    DLOG_TRY(evaluator_.count_text({&value, 1}, written_bytes_));
    Map changed = one.kind == Kind::kReplace ? Map() : **known;
    // Check only new values: other clients may have written properties of any type.
    const auto put = [&](const std::string& name, const Value& each) -> Result<void> {
        if (!each.is_null()) DLOG_TRY(check_storable(each, one.at));
        changed.insert_or_assign(name, each);
        return {};
    };
    if (one.kind == Kind::kProperty) {
        DLOG_TRY(put(one.name, value));
    } else {
        auto added = properties_of(value);
        if (!added) return fail(added.error().reason, one.at, added.error().message);
        for (const auto& [name, each] : **added) DLOG_TRY(put(name, each));
    }
    std::erase_if(changed, [](const auto& each) { return each.second.is_null(); });
    if (is_node) {
        target.node()->properties = std::move(changed);
        graph_.note_change(target.node());
    } else {
        target.relationship()->properties = std::move(changed);
        graph_.note_change(target.relationship());
    }
    return {};
}

Result<void> Interpreter::remove(const Delete& removal, Table& table) {
    std::vector<NodePtr> nodes;
    std::vector<RelationshipPtr> relationships;
    for (const auto& row : table.rows) {
        for (const ExpressionPtr& expression : removal.values) {
            DLOG_TRY_ASSIGN(const Value value,
                            evaluator_.evaluate(*expression, {table.names, row}));
            if (value.kind() == Kind::kNode) {
                nodes.push_back(value.node());
            } else if (value.kind() == Kind::kRelationship) {
                relationships.push_back(value.relationship());
            } else if (value.kind() == Kind::kPath) {
                std::ranges::copy(value.path().nodes, std::back_inserter(nodes));
                std::ranges::copy(value.path().relationships, std::back_inserter(relationships));
            } else if (!value.is_null()) {
                return fail(Reason::kInvalidArgumentType, expression->at,
                            "DELETE takes nodes, relationships and paths, not " +
                                std::string(describe(value.kind())));
            }
        }
    }
    for (const RelationshipPtr& each : relationships)
        if (!each->is_deleted) graph_.remove(each);
    return remove_nodes(nodes, removal);
}

Result<void> Interpreter::remove_nodes(const std::vector<NodePtr>& nodes, const Delete& removal) {
    for (const NodePtr& node : nodes) {
        if (node->is_deleted) continue;
        DLOG_TRY_ASSIGN(const auto relationships, graph_.relationships_of(*node));
        for (const RelationshipPtr& each : relationships) {
            if (each->is_deleted) continue;
            if (!removal.is_detaching)
                return fail(
                    Reason::kDeleteConnectedNode, removal.values[0]->at,
                    "the node still has relationships; use DETACH DELETE to delete them too");
            graph_.remove(each);
        }
        graph_.remove(node);
    }
    return {};
}

Result<void> Interpreter::repeat(const Foreach& loop, Table table) {
    DLOG_TRY(unwind(loop.each, table));
    DLOG_TRY(spend(table, loop.each.list->at));
    const Part& body = loop.body->parts[0];
    // A single clause runs on all elements at once, so that MERGE does not query the source for
    // each.
    if (body.size() == 1) return run(body[0], table);
    for (std::vector<Value>& row : table.rows)
        DLOG_TRY(run_within(body, Table{.names = table.names, .rows = {std::move(row)}}));
    return {};
}

}  // namespace dlog::cypher
