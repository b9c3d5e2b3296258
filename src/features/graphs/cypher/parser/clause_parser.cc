#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "graphs/cypher/parser/parser_state.h"

namespace dlog::cypher {

// ---- Tokens

bool Parser::at_keyword(std::string_view word, std::size_t ahead) const {
    const Token& token = peek(ahead);
    return token.kind == Token::Kind::kName && equal_ignoring_case(token.text, word);
}

bool Parser::take(std::string_view sign) {
    if (!sees(sign)) return false;
    ++next_;
    return true;
}

bool Parser::take_keywords(std::initializer_list<std::string_view> words) {
    std::size_t count = 0;
    for (const std::string_view word : words)
        if (!at_keyword(word, count++)) return false;
    next_ += count;
    return true;
}

Result<void> Parser::need(std::string_view sign) {
    if (take(sign)) return {};
    return fail_here(sign);
}

Result<void> Parser::expect_keyword(std::string_view word) {
    if (take_keywords({word})) return {};
    return fail_here(word);
}

std::unexpected<Error> Parser::fail_here(std::string_view expected, Reason reason) const {
    const Token& token = peek();
    const std::string found =
        token.kind == Token::Kind::kEnd
            ? "the end"
            : '"' +
                  std::string(
                      text_.substr(token.at, std::min<std::size_t>(token.end - token.at, 40))) +
                  '"';
    return fail(reason, token.at, std::string(expected) + " is expected, not " + found);
}

Result<std::string> Parser::read_name(std::string_view what) {
    if (!sees_name()) return fail_here(what);
    return tokens_[next_++].text;
}

Result<std::string> Parser::read_variable() {
    const std::uint32_t at = peek().at;
    DLOG_TRY_ASSIGN(std::string name, read_name("a variable"));
    if (is_named(name)) return name;
    return fail(Reason::kUnexpectedSyntax, at,
                "a variable name cannot be empty or begin with a space");
}

Result<std::string> Parser::read_element_variable() {
    if (!sees_name()) return anonymous();
    return read_variable();
}

Result<std::vector<std::string>> Parser::read_labels() {
    std::vector<std::string> labels;
    while (take(":")) {
        DLOG_TRY_ASSIGN(std::string label, read_name("a label"));
        labels.push_back(std::move(label));
    }
    return labels;
}

// ---- Patterns

Result<std::vector<PathPattern>> Parser::read_paths() {
    std::vector<PathPattern> paths;
    do {
        DLOG_TRY_ASSIGN(PathPattern path, read_path());
        paths.push_back(std::move(path));
    } while (take(","));
    return paths;
}

Result<PathPattern> Parser::read_path() {
    PathPattern path{.at = peek().at};
    if (sees_name() && sees("=", 1)) {
        DLOG_TRY_ASSIGN(path.variable, read_variable());
        DLOG_TRY(need("="));
    }
    const bool is_one = at_keyword("SHORTESTPATH");
    if (!is_one && !at_keyword("ALLSHORTESTPATHS")) {
        DLOG_TRY(read_elements(path));
        return path;
    }
    path.shortest = is_one ? PathPattern::Shortest::kOne : PathPattern::Shortest::kAll;
    ++next_;
    DLOG_TRY(need("("));
    DLOG_TRY(read_elements(path));
    DLOG_TRY(need(")"));
    if (path.relationships.size() != 1)
        return fail(Reason::kInvalidRelationshipPattern, path.at,
                    "a shortest path needs exactly one relationship pattern, as in "
                    "shortestPath((a)-[*]->(b))");
    return path;
}

Result<void> Parser::read_elements(PathPattern& path) {
    DLOG_TRY_ASSIGN(NodePattern first, read_node());
    path.nodes.push_back(std::move(first));
    while (sees("-") || (sees("<") && sees("-", 1))) {
        DLOG_TRY_ASSIGN(RelationshipPattern relationship, read_relationship());
        DLOG_TRY_ASSIGN(NodePattern node, read_node());
        path.relationships.push_back(std::move(relationship));
        path.nodes.push_back(std::move(node));
    }
    return {};
}

Result<ExpressionPtr> Parser::read_properties() {
    if (sees("{")) return read_map();
    if (peek().kind == Token::Kind::kParameter) return read_primary();
    return nullptr;
}

Result<NodePattern> Parser::read_node() {
    NodePattern node{.at = peek().at};
    DLOG_TRY(need("("));
    DLOG_TRY_ASSIGN(node.variable, read_element_variable());
    DLOG_TRY_ASSIGN(node.labels, read_labels());
    DLOG_TRY_ASSIGN(node.properties, read_properties());
    if (sees("|") || sees("&") || at_keyword("WHERE"))
        return fail(Reason::kUnsupported, peek().at,
                    "a node pattern takes only labels and properties; put other conditions, such "
                    "as n:A OR n:B, in WHERE after the pattern");
    DLOG_TRY(need(")"));
    return node;
}

Result<RelationshipPattern> Parser::read_relationship() {
    RelationshipPattern relationship{.at = peek().at};
    const bool is_left = take("<");
    DLOG_TRY(need("-"));
    if (take("["))
        DLOG_TRY(read_relationship_details(relationship));
    else
        relationship.variable = anonymous();
    DLOG_TRY(need("-"));
    const bool is_right = take(">");
    relationship.direction = is_left == is_right ? Direction::kEither
                             : is_left           ? Direction::kLeft
                                                 : Direction::kRight;
    return relationship;
}

Result<void> Parser::read_relationship_details(RelationshipPattern& relationship) {
    DLOG_TRY_ASSIGN(relationship.variable, read_element_variable());
    if (take(":")) {
        do {
            take(":");  // :A|:B is equivalent to :A|B
            DLOG_TRY_ASSIGN(std::string type, read_name("a relationship type"));
            relationship.types.push_back(std::move(type));
        } while (take("|"));
    }
    if (take("*")) {
        DLOG_TRY_ASSIGN(relationship.hops, read_hops());
    }
    DLOG_TRY_ASSIGN(relationship.properties, read_properties());
    if (take("]")) return {};
    return fail_here("]", Reason::kInvalidRelationshipPattern);
}

/// Parses the length range after `*`: empty, 2, 2.., ..3 or 2..3.
Result<Hops> Parser::read_hops() {
    const auto number = [&]() -> std::optional<std::int64_t> {
        if (peek().kind != Token::Kind::kNumber || peek().value.kind() != Kind::kInteger)
            return std::nullopt;
        return tokens_[next_++].value.integer();
    };
    const auto least = number();
    Hops hops{.least = least.value_or(1)};
    if (take(".."))
        hops.most = number();
    else
        hops.most = least;
    return hops;
}

// ---- Clauses

Result<Query> Parser::read_query() {
    DLOG_TRY_ASSIGN(Query query, read_parts());
    const bool has_end = take(";");
    if (peek().kind == Token::Kind::kEnd) return query;
    if (has_end)
        return fail(Reason::kUnsupported, peek().at,
                    "only one query can run at a time; `dlog cypher` runs several, separated by "
                    "semicolons");
    return reject_clause();
}

Result<Query> Parser::read_parts() {
    Query query;
    bool has_union = false;
    for (;;) {
        DLOG_TRY_ASSIGN(Part part, read_part());
        query.parts.push_back(std::move(part));
        const std::uint32_t at = peek().at;
        if (!take_keywords({"UNION"})) break;
        const bool keeps_duplicates = take_keywords({"ALL"});
        if (std::exchange(has_union, true) && keeps_duplicates != query.keeps_duplicates)
            return fail(Reason::kInvalidClauseComposition, at,
                        "a query cannot mix UNION and UNION ALL");
        query.keeps_duplicates = keeps_duplicates;
    }
    return query;
}

std::unexpected<Error> Parser::reject_clause() const {
    return fail_here("a clause such as MATCH, WITH or RETURN");
}

Result<Part> Parser::read_part() {
    Part part;
    for (;;) {
        DLOG_TRY_ASSIGN(const bool has_clause, read_clause(part));
        if (has_clause) continue;
        if (part.empty()) return reject_clause();
        return part;
    }
}

Result<bool> Parser::read_clause(Part& part) {
    DLOG_TRY(reject_unsupported());
    const std::uint32_t at = peek().at;
    const bool is_optional = at_keyword("OPTIONAL") && at_keyword("MATCH", 1);
    if (is_optional || at_keyword("MATCH")) {
        next_ += is_optional ? 2 : 1;
        DLOG_TRY_ASSIGN(Match match, read_match(is_optional));
        part.push_back({.at = at, .what = std::move(match)});
    } else if (take_keywords({"UNWIND"})) {
        Unwind unwind;
        DLOG_TRY_ASSIGN(unwind.list, read_expression());
        DLOG_TRY(expect_keyword("AS"));
        DLOG_TRY_ASSIGN(unwind.variable, read_variable());
        part.push_back({.at = at, .what = std::move(unwind)});
    } else if (at_keyword("WITH") || at_keyword("RETURN")) {
        const bool is_return = at_keyword("RETURN");
        ++next_;
        DLOG_TRY_ASSIGN(Projection projection, read_projection(is_return));
        part.push_back({.at = at, .what = std::move(projection)});
    } else if (at_keyword("CALL")) {
        DLOG_TRY_ASSIGN(Call call, read_call_clause());
        part.push_back({.at = at, .what = std::move(call)});
    } else {
        return read_writing_clause(part);
    }
    return true;
}

Result<bool> Parser::read_writing_clause(Part& part) {
    const std::uint32_t at = peek().at;
    if (take_keywords({"CREATE"})) {
        DLOG_TRY_ASSIGN(std::vector<PathPattern> paths, read_paths());
        part.push_back({.at = at, .what = Create{std::move(paths)}});
    } else if (take_keywords({"MERGE"})) {
        DLOG_TRY_ASSIGN(Merge merge, read_merge());
        part.push_back({.at = at, .what = std::move(merge)});
    } else if (take_keywords({"SET"})) {
        DLOG_TRY_ASSIGN(std::vector<Assignment> assignments, read_assignments());
        part.push_back({.at = at, .what = Set{std::move(assignments)}});
    } else if (take_keywords({"REMOVE"})) {
        DLOG_TRY_ASSIGN(std::vector<Assignment> assignments, read_removals());
        part.push_back({.at = at, .what = Set{std::move(assignments)}});
    } else if (at_keyword("DELETE") || (at_keyword("DETACH") && at_keyword("DELETE", 1))) {
        Delete removal{.is_detaching = take_keywords({"DETACH"})};
        ++next_;
        do {
            DLOG_TRY_ASSIGN(ExpressionPtr value, read_expression());
            removal.values.push_back(std::move(value));
        } while (take(","));
        part.push_back({.at = at, .what = std::move(removal)});
    } else if (take_keywords({"FOREACH"})) {
        DLOG_TRY_ASSIGN(Foreach loop, read_foreach());
        part.push_back({.at = at, .what = std::move(loop)});
    } else {
        return false;
    }
    return true;
}

/// (x IN list | SET x.seen = true)
Result<Foreach> Parser::read_foreach() {
    Foreach loop;
    DLOG_TRY(need("("));
    DLOG_TRY_ASSIGN(loop.each.variable, read_variable());
    DLOG_TRY(expect_keyword("IN"));
    DLOG_TRY_ASSIGN(loop.each.list, read_expression());
    DLOG_TRY(need("|"));
    DLOG_TRY(enter_subquery());
    Query body;
    Part& clauses = body.parts.emplace_back();
    while (!take(")")) {
        DLOG_TRY_ASSIGN(const bool has_clause, read_writing_clause(clauses));
        if (!has_clause) return fail_here("an updating clause such as CREATE, MERGE or SET, or )");
    }
    --subquery_depth_;
    if (clauses.empty())
        return fail(Reason::kUnexpectedSyntax, tokens_[next_ - 1].at,
                    "FOREACH needs at least one updating clause");
    loop.body = std::make_shared<const Query>(std::move(body));
    return loop;
}

/// CALL { query }, CALL (x, y) { query } or CALL (*) { query }
Result<Call> Parser::read_call_clause() {
    ++next_;
    Call call{.has_imports = take("(")};
    if (call.has_imports) call.has_all = take("*");
    if (call.has_imports && !call.has_all && !sees(")")) {
        do {
            DLOG_TRY_ASSIGN(std::string name, read_variable());
            call.imports.push_back(std::move(name));
        } while (take(","));
    }
    if (call.has_imports) DLOG_TRY(need(")"));
    DLOG_TRY(need("{"));
    DLOG_TRY(enter_subquery());
    DLOG_TRY_ASSIGN(Query query, read_parts());
    --subquery_depth_;
    if (!take("}")) return reject_clause();
    if (at_keyword("IN"))
        return fail(Reason::kUnsupported, peek().at,
                    "CALL ... IN TRANSACTIONS is not supported, since a query is one transaction; "
                    "split the work into several queries");
    call.query = std::make_shared<const Query>(std::move(query));
    return call;
}

Result<Match> Parser::read_match(bool is_optional) {
    Match match{.is_optional = is_optional};
    DLOG_TRY_ASSIGN(match.paths, read_paths());
    if (take_keywords({"WHERE"})) {
        DLOG_TRY_ASSIGN(match.where, read_expression());
    }
    return match;
}

Result<Merge> Parser::read_merge() {
    Merge merge;
    DLOG_TRY_ASSIGN(merge.path, read_path());
    while (take_keywords({"ON"})) {
        const bool is_create = take_keywords({"CREATE"});
        if (!is_create) DLOG_TRY(expect_keyword("MATCH"));
        DLOG_TRY(expect_keyword("SET"));
        DLOG_TRY_ASSIGN(std::vector<Assignment> assignments, read_assignments());
        auto& all = is_create ? merge.on_create : merge.on_match;
        std::ranges::move(assignments, std::back_inserter(all));
    }
    return merge;
}

Result<Item> Parser::read_item() {
    const std::uint32_t begin = peek().at;
    Item item{.at = begin};
    DLOG_TRY_ASSIGN(item.value, read_expression());
    const std::uint32_t end = tokens_[next_ - 1].end;
    if (take_keywords({"AS"})) {
        item.has_alias = true;
        DLOG_TRY_ASSIGN(item.name, read_name("a name"));
    } else if (item.value->form == Form::kVariable) {
        item.has_alias = true;
        item.name = item.value->name;
    } else {
        item.name = text_.substr(begin, end - begin);
    }
    return item;
}

Result<Projection> Parser::read_projection(bool is_return) {
    Projection projection{.is_return = is_return, .is_distinct = take_keywords({"DISTINCT"})};
    projection.has_all = take("*");
    if (!projection.has_all || take(",")) {
        do {
            DLOG_TRY_ASSIGN(Item item, read_item());
            projection.items.push_back(std::move(item));
        } while (take(","));
    }
    DLOG_TRY(read_order(projection));
    if (!is_return && take_keywords({"WHERE"})) {
        DLOG_TRY_ASSIGN(projection.where, read_expression());
    }
    return projection;
}

Result<void> Parser::read_order(Projection& projection) {
    if (take_keywords({"ORDER", "BY"})) {
        do {
            SortKey key;
            DLOG_TRY_ASSIGN(key.value, read_expression());
            key.is_descending = take_keywords({"DESCENDING"}) || take_keywords({"DESC"});
            if (!key.is_descending) (void)(take_keywords({"ASCENDING"}) || take_keywords({"ASC"}));
            projection.order.push_back(std::move(key));
        } while (take(","));
    }
    if (take_keywords({"SKIP"}) || take_keywords({"OFFSET"})) {
        DLOG_TRY_ASSIGN(projection.skip, read_expression());
    }
    if (take_keywords({"LIMIT"})) {
        DLOG_TRY_ASSIGN(projection.limit, read_expression());
    }
    return {};
}

Result<std::vector<Assignment>> Parser::read_assignments() {
    using Kind = Assignment::Kind;
    std::vector<Assignment> all;
    do {
        Assignment one{.at = peek().at};
        DLOG_TRY_ASSIGN(ExpressionPtr target, read_postfix());
        if (target->form == Form::kHasLabels) {
            one.kind = Kind::kAddLabels;
            one.labels = target->names;
            one.target = target->parts[0];
            all.push_back(std::move(one));
            continue;
        }
        const bool is_merged = take("+=");
        if (!is_merged) DLOG_TRY(need("="));
        if (target->form == Form::kProperty && !is_merged) {
            one.name = target->name;
            one.target = target->parts[0];
        } else {
            one.kind = is_merged ? Kind::kMerge : Kind::kReplace;
            one.target = std::move(target);
        }
        DLOG_TRY_ASSIGN(one.value, read_expression());
        all.push_back(std::move(one));
    } while (take(","));
    return all;
}

Result<std::vector<Assignment>> Parser::read_removals() {
    using Kind = Assignment::Kind;
    std::vector<Assignment> all;
    do {
        Assignment one{.at = peek().at};
        DLOG_TRY_ASSIGN(const ExpressionPtr target, read_postfix());
        if (target->form != Form::kHasLabels && target->form != Form::kProperty)
            return fail(Reason::kUnexpectedSyntax, one.at, "REMOVE takes n.property or n:Label");
        one.kind = target->form == Form::kHasLabels ? Kind::kRemoveLabels : Kind::kProperty;
        one.name = target->name;
        one.labels = target->names;
        one.target = target->parts[0];
        if (one.kind == Kind::kProperty) one.value = make_expression({.at = one.at});
        all.push_back(std::move(one));
    } while (take(","));
    return all;
}

// ---- The functions of parser.h

Result<Query> parse(std::string_view text) {
    if (text.size() > kQueryBytesMax)
        return fail(Reason::kLimitExceeded, kQueryBytesMax,
                    "a query can have at most " + std::to_string(kQueryBytesMax) +
                        " bytes; pass data in parameters");
    DLOG_TRY_ASSIGN(std::vector<Token> tokens, read_tokens(text));
    return Parser(text, std::move(tokens)).read_query();
}

Result<ExpressionPtr> parse_expression(std::string_view text) {
    DLOG_TRY_ASSIGN(std::vector<Token> tokens, read_tokens(text));
    return Parser(text, std::move(tokens)).read_written();
}

}  // namespace dlog::cypher
