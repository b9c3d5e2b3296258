// Groups, triples and paths (SPARQL §19.8, rules 53 to 105).
#include <span>
#include <utility>

#include "base/result.h"
#include "graphs/sparql/syntax.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

Result<void> Parser::count_pattern() {
    // The limit applies to patterns and templates, but not to INSERT DATA and DELETE DATA.
    if (!has_variables_) return {};
    return count(patterns_, kPatternsMax, "triples and groups in its patterns");
}

// ---- Groups

Result<Parser::GroupPtr> Parser::read_group() {
    return descend([&]() -> Result<GroupPtr> {
        DLOG_TRY(count_pattern());
        DLOG_TRY(expect_sign("{"));
        const bool had_aggregates = std::exchange(has_aggregates_, false);
        auto group = std::make_shared<Group>();
        ++basic_pattern_;
        if (is_word("SELECT")) {
            DLOG_TRY_ASSIGN(auto select, read_subselect());
            for (const Projection& projection : select->projections)
                group->visible.insert(projection.variable);
            group->parts.emplace_back(Subselect{std::move(select)});
        } else {
            DLOG_TRY(read_parts(*group));
        }
        ++basic_pattern_;
        has_aggregates_ = had_aggregates;
        DLOG_TRY(expect_sign("}"));
        return group;
    });
}

Result<void> Parser::read_parts(Group& group) {
    while (!is_sign("}")) {
        if (take_word("FILTER")) {
            DLOG_TRY_ASSIGN(Expression filter, read_constraint());
            group.filters.push_back(std::move(filter));
            static_cast<void>(take_sign("."));
            continue;
        }
        ++basic_pattern_;
        DLOG_TRY_ASSIGN(const bool is_part, read_part(group));
        if (is_part) {
            ++basic_pattern_;
            static_cast<void>(take_sign("."));
            continue;
        }
        --basic_pattern_;
        if (!begins_triples()) return fail("expected triples, a graph pattern, or }");
        if (group.parts.empty() || !std::holds_alternative<Triples>(group.parts.back()))
            group.parts.emplace_back(Triples());
        auto& triples = std::get<Triples>(group.parts.back()).triples;
        const std::size_t before = triples.size();
        DLOG_TRY(read_triples_block(triples));
        for (const Triple& triple : std::span(triples).subspan(before)) {
            for (const Node* const node : {&triple.subject, &triple.predicate, &triple.object}) {
                const bool is_named = node->is_variable() &&
                                      !variables_[static_cast<std::size_t>(node->variable)].empty();
                if (is_named) group.visible.insert(node->variable);
            }
        }
    }
    return {};
}

Result<bool> Parser::read_part(Group& group) {
    if (is_sign("{")) {
        DLOG_TRY(read_unions(group));
        return true;
    }
    if (take_word("OPTIONAL")) {
        DLOG_TRY_ASSIGN(GroupPtr inner, read_group());
        group.visible.insert(inner->visible.begin(), inner->visible.end());
        group.parts.emplace_back(OptionalPart{std::move(inner)});
        return true;
    }
    if (take_word("MINUS")) {
        DLOG_TRY_ASSIGN(GroupPtr inner, read_group());
        group.parts.emplace_back(Minus{std::move(inner)});
        return true;
    }
    if (take_word("GRAPH")) {
        DLOG_TRY(read_graph(group));
        return true;
    }
    if (take_word("BIND")) {
        DLOG_TRY(read_bind(group));
        return true;
    }
    if (take_word("VALUES")) {
        DLOG_TRY_ASSIGN(Values values, read_values());
        group.visible.insert(values.variables.begin(), values.variables.end());
        group.parts.emplace_back(std::move(values));
        return true;
    }
    if (is_word("SERVICE")) return fail("SERVICE (federated query) is not supported");
    return false;
}

Result<void> Parser::read_unions(Group& group) {
    std::vector<GroupPtr> groups;
    do {
        DLOG_TRY_ASSIGN(GroupPtr inner, read_group());
        group.visible.insert(inner->visible.begin(), inner->visible.end());
        groups.push_back(std::move(inner));
    } while (take_word("UNION"));
    if (groups.size() == 1)
        group.parts.emplace_back(Subgroup{std::move(groups.front())});
    else
        group.parts.emplace_back(Union{std::move(groups)});
    return {};
}

Result<void> Parser::read_graph(Group& group) {
    GraphPart part;
    DLOG_TRY_ASSIGN(part.graph, read_variable_or_iri());
    DLOG_TRY_ASSIGN(part.group, read_group());
    group.visible.insert(part.group->visible.begin(), part.group->visible.end());
    if (part.graph.is_variable()) group.visible.insert(part.graph.variable);
    group.parts.emplace_back(std::move(part));
    return {};
}

Result<void> Parser::read_bind(Group& group) {
    DLOG_TRY(expect_sign("("));
    Bind bind;
    DLOG_TRY_ASSIGN(bind.expression, read_expression());
    DLOG_TRY(expect_word("AS"));
    if (token_.kind != TokenKind::kVariable) return fail("expected a variable");
    bind.variable = variable(token_.text);
    if (!group.visible.insert(bind.variable).second)
        return fail("the variable after AS is already bound in this group");
    advance();
    group.parts.emplace_back(std::move(bind));
    return expect_sign(")");
}

Result<Values> Parser::read_values() {
    Values values;
    const bool is_list = take_sign("(");
    while (token_.kind == TokenKind::kVariable && (is_list || values.variables.empty())) {
        values.variables.push_back(variable(token_.text));
        advance();
    }
    if (is_list) DLOG_TRY(expect_sign(")"));
    if (!is_list && values.variables.empty()) return fail("expected a variable");
    DLOG_TRY(expect_sign("{"));
    while (!is_sign("}")) {
        if (is_list) DLOG_TRY(expect_sign("("));
        DLOG_TRY_ASSIGN(auto row, read_value_row(values.variables.size()));
        values.rows.push_back(std::move(row));
        if (is_list) DLOG_TRY(expect_sign(")"));
    }
    advance();
    return values;
}

Result<std::vector<std::optional<std::string>>> Parser::read_value_row(std::size_t size) {
    std::vector<std::optional<std::string>> row;
    while (row.size() < size) {
        if (take_word("UNDEF")) {
            row.emplace_back();
        } else if (begins_literal()) {
            DLOG_TRY_ASSIGN(std::string term, read_literal());
            row.emplace_back(std::move(term));
        } else {
            DLOG_TRY_ASSIGN(std::string term, read_iri());
            row.emplace_back(std::move(term));
        }
    }
    return row;
}

// ---- Triples

Result<void> Parser::read_triples_block(std::vector<Triple>& to) {
    do {
        DLOG_TRY(read_same_subject(to));
    } while (take_sign(".") && begins_triples());
    if (begins_triples()) return fail("expected . between triples");
    return {};
}

bool Parser::begins_triples() const {
    switch (token_.kind) {
        case TokenKind::kVariable:
        case TokenKind::kIri:
        case TokenKind::kName:
        case TokenKind::kBlank:
            return true;
        default:
            return begins_literal() || is_sign("[") || is_sign("(");
    }
}

Result<void> Parser::read_same_subject(std::vector<Triple>& to) {
    const std::size_t before = to.size();
    DLOG_TRY_ASSIGN(const Node subject, read_graph_node(to));
    // A blank node property list such as [ :p 1 ] is a complete statement.
    if (to.size() > before && !begins_verb()) return {};
    return read_properties(subject, to);
}

Result<void> Parser::read_properties(const Node& subject, std::vector<Triple>& to) {
    while (true) {
        Triple triple{.subject = subject, .predicate = {}, .object = {}};
        DLOG_TRY(read_verb(triple));
        do {
            DLOG_TRY_ASSIGN(triple.object, read_graph_node(to));
            DLOG_TRY(count_pattern());
            to.push_back(triple);
        } while (take_sign(","));
        if (!is_sign(";")) return {};
        while (take_sign(";")) {
        }
        if (!begins_verb()) return {};
    }
}

bool Parser::begins_verb() const {
    return token_.kind == TokenKind::kVariable || token_.kind == TokenKind::kIri ||
           token_.kind == TokenKind::kName || is_word("a") ||
           (has_paths_ && (is_sign("^") || is_sign("!") || is_sign("(")));
}

Result<void> Parser::read_verb(Triple& triple) {
    if (token_.kind == TokenKind::kVariable) {
        DLOG_TRY_ASSIGN(triple.predicate, read_variable_or_iri());
        return {};
    }
    DLOG_TRY_ASSIGN(Path path, has_paths_ ? read_path() : read_property());
    if (path.kind == Path::Kind::kIri)
        triple.predicate.term = std::move(path.iri);
    else
        triple.path = std::move(path);
    return {};
}

Result<Node> Parser::read_graph_node(std::vector<Triple>& to) {
    if (is_sign("(")) return descend([&] { return read_collection(to); });
    if (!take_sign("[")) return read_node();
    DLOG_TRY_ASSIGN(Node node, make_blank({}));
    if (take_sign("]")) return node;
    DLOG_TRY(descend([&] { return read_properties(node, to); }));
    DLOG_TRY(expect_sign("]"));
    return node;
}

Result<Node> Parser::read_collection(std::vector<Triple>& to) {
    const Node first_property{.term = iri_term(std::string(kRdf) + "first")};
    const Node rest_property{.term = iri_term(std::string(kRdf) + "rest")};
    const Node nil{.term = iri_term(std::string(kRdf) + "nil")};
    advance();
    if (take_sign(")")) return nil;
    DLOG_TRY_ASSIGN(const Node head, make_blank({}));
    Node cell = head;
    while (true) {
        DLOG_TRY(count_pattern());
        DLOG_TRY_ASSIGN(Node element, read_graph_node(to));
        to.push_back({.subject = cell, .predicate = first_property, .object = std::move(element)});
        if (take_sign(")")) break;
        DLOG_TRY_ASSIGN(Node next, make_blank({}));
        to.push_back({.subject = cell, .predicate = rest_property, .object = next});
        cell = std::move(next);
    }
    to.push_back({.subject = cell, .predicate = rest_property, .object = nil});
    return head;
}

Result<Node> Parser::read_node() {
    if (token_.kind == TokenKind::kBlank) {
        DLOG_TRY_ASSIGN(Node node, make_blank(token_.text));
        advance();
        return node;
    }
    if (!begins_literal()) return read_variable_or_iri();
    DLOG_TRY_ASSIGN(std::string term, read_literal());
    return Node{.term = std::move(term)};
}

Result<Node> Parser::read_variable_or_iri() {
    if (token_.kind == TokenKind::kVariable) {
        if (!has_variables_) return fail("variables are not allowed in INSERT DATA or DELETE DATA");
        const Node node{.variable = variable(token_.text)};
        advance();
        return node;
    }
    DLOG_TRY_ASSIGN(std::string term, read_iri());
    return Node{.term = std::move(term)};
}

/// An empty label creates a new blank node on each call.
Result<Node> Parser::make_blank(const std::string& label) {
    if (blank_ == Blank::kForbidden) return fail("blank nodes are not allowed in DELETE");
    if (label.empty()) {
        const int number = new_variable();
        if (blank_ == Blank::kVariable) return Node{.variable = number};
        // A user-written label cannot begin with a dash, so this cannot collide.
        return Node{.term = "_:-" + std::to_string(number)};
    }
    const bool is_template = blank_ == Blank::kNew;
    if (is_template && has_variables_) return Node{.term = "_:" + label};
    const auto [known, is_new] = blank_patterns_.try_emplace(label, basic_pattern_, 0);
    if (is_new) known->second.second = new_variable();
    if (known->second.first != basic_pattern_)
        return fail(
            "a blank node label cannot be shared between patterns or INSERT DATA operations");
    if (is_template) return Node{.term = "_:" + label};
    return Node{.variable = known->second.second};
}

// ---- Paths

Result<Path> Parser::read_path() {
    return descend([&]() -> Result<Path> {
        DLOG_TRY_ASSIGN(Path first, read_path_sequence());
        if (!is_sign("|")) return first;
        Path path{.kind = Path::Kind::kAlternatives, .parts = {std::move(first)}};
        while (take_sign("|")) {
            DLOG_TRY_ASSIGN(Path next, read_path_sequence());
            path.parts.push_back(std::move(next));
        }
        return path;
    });
}

Result<Path> Parser::read_path_sequence() {
    DLOG_TRY_ASSIGN(Path first, read_path_step());
    if (!is_sign("/")) return first;
    Path path{.kind = Path::Kind::kSequence, .parts = {std::move(first)}};
    while (take_sign("/")) {
        DLOG_TRY_ASSIGN(Path next, read_path_step());
        path.parts.push_back(std::move(next));
    }
    return path;
}

Result<Path> Parser::read_path_step() {
    DLOG_TRY(count_pattern());
    const bool is_inverse = take_sign("^");
    DLOG_TRY_ASSIGN(Path path, read_path_primary());
    const auto wrap = [&](Path::Kind kind) {
        Path inner = std::move(path);
        path = Path{.kind = kind, .parts = {std::move(inner)}};
    };
    if (take_sign("?")) {
        wrap(Path::Kind::kOptional);
    } else if (take_sign("*")) {
        wrap(Path::Kind::kAny);
    } else if (take_sign("+")) {
        wrap(Path::Kind::kSome);
    }
    if (is_inverse) wrap(Path::Kind::kInverse);
    return path;
}

Result<Path> Parser::read_path_primary() {
    if (take_sign("!")) return read_negated_set();
    if (!take_sign("(")) return read_property();
    DLOG_TRY_ASSIGN(Path path, read_path());
    DLOG_TRY(expect_sign(")"));
    return path;
}

Result<Path> Parser::read_negated_set() {
    Path set{.kind = Path::Kind::kNoneOf};
    const auto read_one = [&]() -> Result<void> {
        const bool is_inverse = take_sign("^");
        DLOG_TRY_ASSIGN(Path property, read_property());
        if (is_inverse)
            property = Path{.kind = Path::Kind::kInverse, .parts = {std::move(property)}};
        set.parts.push_back(std::move(property));
        return {};
    };
    if (!take_sign("(")) {
        DLOG_TRY(read_one());
        return set;
    }
    if (take_sign(")")) return set;
    do {
        DLOG_TRY(read_one());
    } while (take_sign("|"));
    DLOG_TRY(expect_sign(")"));
    return set;
}

Result<Path> Parser::read_property() {
    if (token_.kind == TokenKind::kWord && token_.text == "a") {
        advance();
        return Path{.iri = iri_term(std::string(kRdf) + "type")};
    }
    DLOG_TRY_ASSIGN(std::string iri, read_iri());
    return Path{.iri = std::move(iri)};
}

}  // namespace dlog::sparql
