// SPARQL 1.1 Update (SPARQL §19.8, rules 29 to 52).
#include <utility>

#include "base/result.h"
#include "graphs/sparql/syntax.h"

namespace dlog::sparql {

Result<Update> Parser::read_update() {
    Update update;
    while (token_.kind != TokenKind::kEnd) {
        DLOG_TRY_ASSIGN(Operation operation, read_operation());
        update.operations.push_back(std::move(operation));
        if (!take_sign(";")) break;
        DLOG_TRY(read_prologue());
    }
    if (token_.kind != TokenKind::kEnd || broken_)
        return fail("expected ; or the end of the update");
    DLOG_TRY(check_variables());
    update.variables = std::move(variables_);
    return update;
}

Result<Operation> Parser::read_operation() {
    ++basic_pattern_;
    if (is_word("WITH")) return read_modify(false);
    if (is_word("INSERT") || is_word("DELETE")) {
        const bool is_insert = is_word("INSERT");
        advance();
        if (take_word("DATA")) return read_data(is_insert);
        if (!is_insert && take_word("WHERE")) return read_delete_where();
        return read_modify(is_insert);
    }
    if (take_word("CLEAR") || take_word("DROP")) return read_clear();
    if (take_word("ADD")) return read_copy(false, false);
    if (take_word("COPY")) return read_copy(true, false);
    if (take_word("MOVE")) return read_copy(true, true);
    if (take_word("CREATE")) {
        static_cast<void>(take_word("SILENT"));
        DLOG_TRY(expect_word("GRAPH"));
        // CREATE is a no-op, since a graph exists exactly when it contains a triple.
        DLOG_TRY(read_iri());
        return Operation{.kind = Operation::Kind::kNothing};
    }
    if (take_word("LOAD")) {
        const std::size_t at = token_.at;
        const bool is_silent = take_word("SILENT");
        DLOG_TRY(read_iri());
        if (take_word("INTO")) {
            DLOG_TRY(expect_word("GRAPH"));
            DLOG_TRY(read_iri());
        }
        if (is_silent) return Operation{.kind = Operation::Kind::kNothing};
        return Operation{.kind = Operation::Kind::kLoad, .at = at};
    }
    return fail("expected a query, such as SELECT, or an update, such as INSERT DATA");
}

Result<Operation> Parser::read_data(bool is_insert) {
    Operation operation{.kind = Operation::Kind::kData};
    has_variables_ = false;
    auto quads = read_quads({}, is_insert ? Blank::kNew : Blank::kForbidden);
    has_variables_ = true;
    if (!quads) return std::unexpected(std::move(quads).error());
    (is_insert ? operation.added : operation.removed) = *std::move(quads);
    return operation;
}

Result<Operation> Parser::read_delete_where() {
    Operation operation;
    DLOG_TRY_ASSIGN(operation.removed, read_quads({}, Blank::kForbidden));
    operation.where = group_of(operation.removed);
    return operation;
}

Result<Operation> Parser::read_modify(bool is_insert) {
    Operation operation;
    Node graph;
    if (take_word("WITH")) {
        DLOG_TRY_ASSIGN(graph.term, read_iri());
        is_insert = is_word("INSERT");
        if (!is_insert && !is_word("DELETE")) return fail("expected DELETE or INSERT");
        advance();
    }
    if (!is_insert) {
        DLOG_TRY_ASSIGN(operation.removed, read_quads(graph, Blank::kForbidden));
        is_insert = take_word("INSERT");
    }
    if (is_insert) {
        DLOG_TRY_ASSIGN(operation.added, read_quads(graph, Blank::kNew));
    }
    DLOG_TRY(read_dataset(operation.dataset, "USING"));
    if (!operation.dataset.is_given() && !graph.term.empty()) operation.default_graph = graph.term;
    DLOG_TRY(expect_word("WHERE"));
    DLOG_TRY_ASSIGN(operation.where, read_group());
    return operation;
}

Result<Operation> Parser::read_clear() {
    Operation operation{.kind = Operation::Kind::kClear};
    static_cast<void>(take_word("SILENT"));
    if (take_word("DEFAULT")) {
        operation.target = Operation::Target::kDefault;
    } else if (take_word("NAMED")) {
        operation.target = Operation::Target::kNamed;
    } else if (take_word("ALL")) {
        operation.target = Operation::Target::kAll;
    } else {
        DLOG_TRY(expect_word("GRAPH"));
        DLOG_TRY_ASSIGN(operation.to, read_iri());
    }
    return operation;
}

Result<Operation> Parser::read_copy(bool clears_target, bool clears_source) {
    Operation operation{.kind = Operation::Kind::kCopy,
                        .clears_target = clears_target,
                        .clears_source = clears_source};
    static_cast<void>(take_word("SILENT"));
    DLOG_TRY_ASSIGN(operation.from, read_graph_or_default());
    DLOG_TRY(expect_word("TO"));
    DLOG_TRY_ASSIGN(operation.to, read_graph_or_default());
    return operation;
}

Result<std::string> Parser::read_graph_or_default() {
    if (take_word("DEFAULT")) return std::string();
    static_cast<void>(take_word("GRAPH"));
    return read_iri();
}

Result<std::vector<Quad>> Parser::read_quads(const Node& default_graph, Blank blank) {
    std::vector<Quad> quads;
    const auto read_triples = [&](const Node& graph) -> Result<void> {
        std::vector<Triple> triples;
        DLOG_TRY(read_triples_block(triples));
        for (Triple& triple : triples) {
            if (triple.subject.term.starts_with('"'))
                return fail("a literal cannot be the subject of a triple");
            quads.push_back({std::move(triple), graph});
        }
        return {};
    };
    const auto read_block = [&]() -> Result<void> {
        if (!take_word("GRAPH")) {
            if (!begins_triples()) return fail("expected triples, GRAPH or }");
            return read_triples(default_graph);
        }
        DLOG_TRY_ASSIGN(const Node graph, read_variable_or_iri());
        DLOG_TRY(expect_sign("{"));
        if (!is_sign("}")) DLOG_TRY(read_triples(graph));
        DLOG_TRY(expect_sign("}"));
        static_cast<void>(take_sign("."));
        return {};
    };
    blank_ = blank;
    has_paths_ = false;
    Result<void> read = expect_sign("{");
    while (read && !take_sign("}")) read = read_block();
    blank_ = Blank::kVariable;
    has_paths_ = true;
    if (!read) return std::unexpected(read.error());
    return quads;
}

/// Returns the graph pattern that DELETE WHERE implies.
Parser::GroupPtr Parser::group_of(const std::vector<Quad>& quads) {
    auto group = std::make_shared<Group>();
    for (const Quad& quad : quads) {
        if (!quad.graph.is_variable() && quad.graph.term.empty()) {
            group->parts.emplace_back(Triples{{quad.triple}});
            continue;
        }
        auto inner = std::make_shared<Group>();
        inner->parts.emplace_back(Triples{{quad.triple}});
        group->parts.emplace_back(GraphPart{quad.graph, std::move(inner)});
    }
    return group;
}

}  // namespace dlog::sparql
