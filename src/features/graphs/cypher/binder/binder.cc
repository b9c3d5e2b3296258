#include "graphs/cypher/binder/binder.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "graphs/cypher/binder/binder_state.h"

namespace dlog::cypher {

namespace {

std::unexpected<Error> already_bound(std::uint32_t at, const std::string& name) {
    return fail(Reason::kVariableAlreadyBound, at, "variable " + name + " is already bound");
}

/// Declares a pattern variable or, if it is already bound, checks that its type is compatible.
Result<void> declare(Binder::Variables& variables, const std::string& name, Type type,
                     std::uint32_t at) {
    const auto [known, is_new] = variables.try_emplace(name, type);
    if (is_new || known->second == type || known->second == Type::kAny) return {};
    return fail(Reason::kVariableTypeConflict, at,
                "variable " + name + " is already bound to another type");
}

}  // namespace

Result<Query> bind(Query query, const Environment& environment) {
    DLOG_TRY(Binder(environment).bind_query(query, {}, false));
    return query;
}

Result<std::int64_t> row_count(const Expression& expression, const Environment& environment) {
    DLOG_TRY_ASSIGN(const Value value, Evaluator(environment).evaluate(expression, Scope()));
    if (value.kind() != Kind::kInteger)
        return fail(Reason::kInvalidArgumentType, expression.at,
                    "SKIP and LIMIT take integers, not " + std::string(describe(value.kind())));
    if (value.integer() < 0)
        return fail(Reason::kNegativeIntegerArgument, expression.at,
                    "SKIP and LIMIT must not be negative");
    return value.integer();
}

// ---- Clauses

Result<void> Binder::bind_query(Query& query, const Variables& outer, bool is_subquery,
                                const Call* call) {
    const Variables none;
    const Variables& kept = call != nullptr && call->has_imports ? outer : none;
    for (Part& part : query.parts) {
        // The parser rejects a query part without clauses.
        DLOG_ASSERT(!part.empty());
        const bool sees_outer = call == nullptr || imports_outer(*call, part);
        DLOG_TRY(bind_part(part, sees_outer ? outer : none, is_subquery, kept));
        const auto* const last = std::get_if<Projection>(&part.back().what);
        std::vector<Column> columns;
        if (last != nullptr)
            for (const Item& item : last->items) columns.push_back({item.name, item.type});
        if (&part == &query.parts.front()) {
            query.columns = std::move(columns);
            continue;
        }
        if (!std::ranges::equal(columns, query.columns, {}, &Column::name, &Column::name))
            return fail(Reason::kDifferentColumnsInUnion, part.back().at,
                        "all parts of a UNION must return the same column names");
        for (std::size_t i = 0; i < columns.size(); ++i)
            if (columns[i].type != query.columns[i].type) query.columns[i].type = Type::kAny;
    }
    return {};
}

Result<void> Binder::check_order(const Part& part, bool is_subquery) const {
    for (std::size_t i = 0; i < part.size(); ++i) {
        const auto* const projection = std::get_if<Projection>(&part[i].what);
        const bool is_last = i + 1 == part.size();
        const bool is_return = projection != nullptr && projection->is_return;
        if (is_return && !is_last)
            return fail(Reason::kInvalidClauseComposition, part[i + 1].at,
                        "only UNION can follow RETURN; use WITH to pass rows on");
        if (is_last && !is_return && !part[i].is_writing() && !is_subquery)
            return fail(Reason::kInvalidClauseComposition, part[i].at,
                        "a query must end with RETURN or an updating clause");
        if (is_subquery && part[i].is_writing())
            return fail(Reason::kInvalidClauseComposition, part[i].at,
                        "a subquery cannot modify the graph");
    }
    return {};
}

Result<void> Binder::bind_part(Part& part, Variables variables, bool is_subquery,
                               const Variables& kept) {
    const auto projections = std::ranges::count_if(
        part, [](const Clause& clause) { return std::holds_alternative<Projection>(clause.what); });
    if (projections > kProjectionsMax)
        return fail(
            Reason::kLimitExceeded, part.back().at,
            "a query can have at most " + std::to_string(kProjectionsMax) + " WITH clauses");
    DLOG_TRY(check_order(part, is_subquery));
    for (Clause& clause : part) {
        DLOG_TRY(bind_clause(clause, variables));
        variables.insert(kept.begin(), kept.end());
    }
    return {};
}

Result<void> Binder::bind_clause(Clause& clause, Variables& variables) {
    if (auto* const match = std::get_if<Match>(&clause.what)) return bind_match(*match, variables);
    if (auto* const unwind = std::get_if<Unwind>(&clause.what))
        return bind_unwind(*unwind, clause.at, variables);
    if (auto* const projection = std::get_if<Projection>(&clause.what))
        return bind_projection(*projection, clause.at, variables);
    if (auto* const create = std::get_if<Create>(&clause.what)) {
        for (PathPattern& path : create->paths) DLOG_TRY(create_path(path, variables, false));
        return {};
    }
    if (auto* const merge = std::get_if<Merge>(&clause.what)) {
        DLOG_TRY(create_path(merge->path, variables, true));
        DLOG_TRY(bind_assignments(merge->on_create, variables));
        return bind_assignments(merge->on_match, variables);
    }
    if (auto* const set = std::get_if<Set>(&clause.what))
        return bind_assignments(set->assignments, variables);
    if (auto* const loop = std::get_if<Foreach>(&clause.what))
        return bind_foreach(*loop, clause.at, variables);
    if (auto* const call = std::get_if<Call>(&clause.what))
        return bind_call(*call, clause.at, variables);
    return bind_delete(std::get<Delete>(clause.what), variables);
}

Result<void> Binder::bind_match(Match& match, Variables& variables) {
    Named named;
    std::size_t node_count = 0;
    for (PathPattern& path : match.paths) {
        node_count += path.nodes.size();
        if (node_count > kPatternNodesMax)
            return fail(Reason::kLimitExceeded, path.at,
                        "a MATCH can have at most " + std::to_string(kPatternNodesMax) + " nodes");
        DLOG_TRY(bind_path(path, variables, named));
    }
    return bind_condition(match.where, variables);
}

Result<void> Binder::bind_unwind(Unwind& unwind, std::uint32_t at, Variables& variables) {
    DLOG_TRY(bind(unwind.list, {.variables = variables}));
    if (!variables.try_emplace(unwind.variable, Type::kAny).second)
        return already_bound(at, unwind.variable);
    return {};
}

Result<void> Binder::bind_delete(Delete& removal, const Variables& variables) {
    for (ExpressionPtr& value : removal.values) {
        if (value->form == Form::kHasLabels)
            return fail(Reason::kInvalidDelete, value->at,
                        "DELETE cannot remove labels; use REMOVE");
        DLOG_TRY_ASSIGN(const Type type, bind(value, {.variables = variables}));
        const bool is_element = type == Type::kAny || type == Type::kNode ||
                                type == Type::kRelationship || type == Type::kPath;
        if (!is_element)
            return wrong_type(value->at, "DELETE takes nodes, relationships and paths");
    }
    return {};
}

Result<void> Binder::bind_foreach(Foreach& loop, std::uint32_t at, Variables variables) {
    DLOG_TRY(bind_unwind(loop.each, at, variables));
    Query body = *loop.body;
    for (Clause& clause : body.parts[0]) DLOG_TRY(bind_clause(clause, variables));
    loop.body = std::make_shared<const Query>(std::move(body));
    return {};
}

Result<void> Binder::bind_call(Call& call, std::uint32_t at, Variables& variables) {
    for (const auto& [name, type] : variables)
        if (call.has_all && is_named(name)) call.imports.push_back(name);
    Variables imports;
    for (const std::string& name : call.imports) {
        const auto known = variables.find(name);
        if (known == variables.end())
            return fail(Reason::kUndefinedVariable, at,
                        "variable " + name + " imported by CALL is not defined");
        imports.insert(*known);
    }
    Query query = *call.query;
    DLOG_TRY(bind_query(query, call.has_imports ? imports : variables, false, &call));
    for (const Part& part : query.parts) {
        const auto* const last = std::get_if<Projection>(&part.back().what);
        if (last == nullptr) continue;
        for (const Item& item : last->items)
            if (!item.has_alias)
                return fail(
                    Reason::kNoExpressionAlias, item.at,
                    "an expression returned by CALL needs an alias: " + item.name + " AS name");
    }
    for (const Column& column : query.columns)
        if (!variables.try_emplace(column.name, column.type).second)
            return fail(
                Reason::kVariableAlreadyBound, at,
                "CALL returns " + column.name + ", which is already bound; rename it with AS");
    call.query = std::make_shared<const Query>(std::move(query));
    return {};
}

Result<void> Binder::bind_assignments(std::vector<Assignment>& all, const Variables& variables) {
    for (Assignment& one : all) {
        DLOG_TRY_ASSIGN(const Type type, bind(one.target, {.variables = variables}));
        if (type != Type::kAny && type != Type::kNode && type != Type::kRelationship &&
            type != Type::kMap)
            return wrong_type(one.at, "only nodes and relationships can be updated");
        if (one.value) DLOG_TRY(bind(one.value, {.variables = variables}));
    }
    return {};
}

// ---- Patterns

Result<void> Binder::bind_properties(ExpressionPtr& properties, const Variables& variables,
                                     bool takes_parameter) {
    if (!properties) return {};
    if (properties->form == Form::kParameter && !takes_parameter)
        return fail(Reason::kInvalidParameterUse, properties->at,
                    "a search pattern cannot take a parameter map; write {name: $name}");
    DLOG_TRY(bind(properties, {.variables = variables}));
    return {};
}

Result<void> Binder::bind_path(PathPattern& path, Variables& variables, Named& named) {
    for (std::size_t i = 0; i < path.nodes.size(); ++i) {
        NodePattern& node = path.nodes[i];
        DLOG_TRY(declare(variables, node.variable, Type::kNode, node.at));
        DLOG_TRY(bind_properties(node.properties, variables, false));
        if (i < path.relationships.size())
            DLOG_TRY(bind_relationship(path.relationships[i], variables, named));
    }
    if (path.variable.empty()) return {};
    if (!variables.try_emplace(path.variable, Type::kPath).second)
        return already_bound(path.at, path.variable);
    return {};
}

Result<void> Binder::bind_relationship(RelationshipPattern& pattern, Variables& variables,
                                       Named& named) {
    const Type type = pattern.hops ? Type::kList : Type::kRelationship;
    DLOG_TRY(declare(variables, pattern.variable, type, pattern.at));
    if (!named.insert(pattern.variable).second)
        return fail(
            Reason::kRelationshipUniquenessViolation, pattern.at,
            "relationship variable " + pattern.variable + " cannot be used twice in a pattern");
    return bind_properties(pattern.properties, variables, false);
}

Result<void> Binder::create_path(PathPattern& path, Variables& variables, bool is_merge) {
    if (path.shortest != PathPattern::Shortest::kNo)
        return fail(Reason::kUnexpectedSyntax, path.at, "a shortest path cannot be created");
    // A new node's properties can refer to variables of earlier clauses and paths, but not of this
    // path.
    const Variables before = variables;
    for (std::size_t i = 0; i < path.nodes.size(); ++i) {
        NodePattern& node = path.nodes[i];
        const bool is_known = variables.contains(node.variable);
        const bool is_described = !node.labels.empty() || node.properties != nullptr;
        if (is_known && (is_described || path.relationships.empty()))
            return already_bound(node.at, node.variable);
        DLOG_TRY(declare(variables, node.variable, Type::kNode, node.at));
        DLOG_TRY(bind_properties(node.properties, before, !is_merge));
        if (i < path.relationships.size())
            DLOG_TRY(create_relationship(path.relationships[i], variables, is_merge));
    }
    if (path.variable.empty()) return {};
    if (!variables.try_emplace(path.variable, Type::kPath).second)
        return already_bound(path.at, path.variable);
    return {};
}

Result<void> Binder::create_relationship(RelationshipPattern& pattern, Variables& variables,
                                         bool is_merge) {
    if (variables.contains(pattern.variable)) return already_bound(pattern.at, pattern.variable);
    if (pattern.hops)
        return fail(Reason::kCreatingVarLength, pattern.at,
                    "a variable-length relationship cannot be created");
    if (pattern.types.size() != 1)
        return fail(Reason::kNoSingleRelationshipType, pattern.at,
                    "a new relationship needs exactly one type: -[:TYPE]->");
    if (pattern.direction == Direction::kEither && !is_merge)
        return fail(Reason::kRequiresDirectedRelationship, pattern.at,
                    "a new relationship needs a direction: -[:TYPE]->");
    DLOG_TRY(bind_properties(pattern.properties, variables, !is_merge));
    variables.emplace(pattern.variable, Type::kRelationship);
    return {};
}

}  // namespace dlog::cypher
