#include "graphs/sparql/parser.h"

#include <algorithm>
#include <charconv>

#include "base/result.h"
#include "graphs/sparql/syntax.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

// ---- Tokens

bool Parser::take_word(std::string_view word) {
    if (!is_word(word)) return false;
    advance();
    return true;
}

Result<void> Parser::expect_sign(std::string_view sign) {
    if (!take_sign(sign)) return fail("expected " + std::string(sign));
    return {};
}

Result<void> Parser::expect_word(std::string_view word) {
    if (!take_word(word)) return fail("expected " + std::string(word));
    return {};
}

Result<void> Parser::count(int& counter, int most, const char* what) {
    if (++counter <= most) return {};
    return fail("a query can have at most " + std::to_string(most) + " " + what);
}

Result<void> Parser::check_variables() const {
    if (variable_numbers_.size() <= kVariablesMax) return {};
    return fail("a query can have at most " + std::to_string(kVariablesMax) + " variables");
}

// ---- Names

int Parser::variable(const std::string& name) {
    const auto [known, is_new] = variable_numbers_.try_emplace(name, 0);
    if (is_new) {
        known->second = new_variable();
        variables_.back() = name;
    }
    return known->second;
}

int Parser::new_variable() {
    variables_.emplace_back();
    return static_cast<int>(variables_.size()) - 1;
}

// ---- Queries

Result<void> Parser::read_prologue() {
    while (true) {
        if (take_word("BASE")) {
            if (token_.kind != TokenKind::kIri) return fail("expected <http://...>");
            base_ = resolve_iri(base_, token_.text);
            advance();
        } else if (take_word("PREFIX")) {
            const bool is_prefix = token_.kind == TokenKind::kName && token_.text.ends_with(':') &&
                                   std::ranges::count(token_.text, ':') == 1;
            if (!is_prefix) return fail("expected a prefix, such as foaf:");
            std::string name = token_.text.substr(0, token_.text.size() - 1);
            advance();
            if (token_.kind != TokenKind::kIri) return fail("expected <http://...>");
            prefixes_[std::move(name)] = resolve_iri(base_, token_.text);
            advance();
        } else {
            return {};
        }
    }
}

Result<Request> Parser::read_request() {
    if (text_.size() > kTextBytesMax)
        return fail_at(kTextBytesMax, "a request can have at most " +
                                          std::to_string(kTextBytesMax >> 20) + " MiB");
    advance();
    DLOG_TRY(read_prologue());
    for (const char* const word : {"SELECT", "ASK", "CONSTRUCT", "DESCRIBE"}) {
        if (is_word(word)) return read_query();
    }
    return read_update();
}

Result<Query> Parser::read_query() {
    Query query;
    const std::size_t at = token_.at;
    bool is_all = false;
    if (is_word("SELECT")) {
        DLOG_TRY(read_select_clause(query.select, is_all));
        DLOG_TRY(read_dataset(query.dataset, "FROM"));
        DLOG_TRY(read_where(query.select));
    } else if (take_word("ASK")) {
        query.form = Query::Form::kAsk;
        DLOG_TRY(read_dataset(query.dataset, "FROM"));
        DLOG_TRY(read_where(query.select));
    } else if (take_word("CONSTRUCT")) {
        query.form = Query::Form::kConstruct;
        DLOG_TRY(read_construct(query));
    } else {
        advance();
        query.form = Query::Form::kDescribe;
        DLOG_TRY(read_describe(query));
    }
    DLOG_TRY(read_modifiers(query.select));
    if (query.form == Query::Form::kSelect) DLOG_TRY(finish_select(query.select, is_all, at));
    if (token_.kind != TokenKind::kEnd || broken_) return fail("expected the end of the query");
    DLOG_TRY(check_variables());
    query.variables = std::move(variables_);
    return query;
}

Result<void> Parser::read_construct(Query& query) {
    const bool is_short = !is_sign("{");
    const auto read_template = [&](Blank blank) -> Result<void> {
        DLOG_TRY(expect_sign("{"));
        blank_ = blank;
        has_paths_ = false;
        if (!is_sign("}")) DLOG_TRY(read_triples_block(query.construct));
        blank_ = Blank::kVariable;
        has_paths_ = true;
        return expect_sign("}");
    };
    if (!is_short) {
        DLOG_TRY(read_template(Blank::kNew));
        DLOG_TRY(read_dataset(query.dataset, "FROM"));
        DLOG_TRY(read_where(query.select));
    } else {
        // The pattern is also the template.
        DLOG_TRY(read_dataset(query.dataset, "FROM"));
        DLOG_TRY(expect_word("WHERE"));
        DLOG_TRY(read_template(Blank::kVariable));
        auto group = std::make_shared<Group>();
        group->parts.emplace_back(Triples{query.construct});
        query.select.where = std::move(group);
    }
    std::set<int> wanted;
    for (const Triple& triple : query.construct) {
        for (const Node* const node : {&triple.subject, &triple.predicate, &triple.object}) {
            if (node->is_variable()) wanted.insert(node->variable);
        }
    }
    for (const int variable : wanted) query.select.projections.push_back({.variable = variable});
    return {};
}

Result<void> Parser::read_describe(Query& query) {
    const bool is_all = take_sign("*");
    while (!is_all && (token_.kind == TokenKind::kVariable || token_.kind == TokenKind::kIri ||
                       token_.kind == TokenKind::kName)) {
        DLOG_TRY_ASSIGN(Node node, read_variable_or_iri());
        query.described.push_back(std::move(node));
    }
    if (!is_all && query.described.empty()) return fail("expected a variable, an IRI or *");
    DLOG_TRY(read_dataset(query.dataset, "FROM"));
    if (is_word("WHERE") || is_sign("{")) {
        DLOG_TRY(read_where(query.select));
    } else {
        query.select.where = std::make_shared<const Group>();
    }
    if (is_all) {
        for (const int variable : query.select.where->visible)
            query.described.push_back({.variable = variable});
    }
    for (const Node& node : query.described) {
        if (node.is_variable()) query.select.projections.push_back({.variable = node.variable});
    }
    return {};
}

Result<void> Parser::read_dataset(Dataset& dataset, std::string_view word) {
    while (take_word(word)) {
        const bool is_named = take_word("NAMED");
        DLOG_TRY_ASSIGN(std::string graph, read_iri());
        (is_named ? dataset.named_graphs : dataset.default_graphs).push_back(std::move(graph));
    }
    return {};
}

Result<void> Parser::read_select_clause(Select& select, bool& is_all) {
    advance();
    select.is_distinct = take_word("DISTINCT");
    if (!select.is_distinct) static_cast<void>(take_word("REDUCED"));
    is_all = take_sign("*");
    if (is_all) return {};
    while (token_.kind == TokenKind::kVariable || is_sign("(")) {
        Projection projection;
        const bool is_expression = take_sign("(");
        if (is_expression) {
            has_aggregates_ = true;
            auto expression = read_expression();
            has_aggregates_ = false;
            if (!expression) return std::unexpected(std::move(expression).error());
            projection.expression = *std::move(expression);
            DLOG_TRY(expect_word("AS"));
            if (token_.kind != TokenKind::kVariable) return fail("expected a variable");
        }
        projection.variable = variable(token_.text);
        advance();
        if (is_expression) DLOG_TRY(expect_sign(")"));
        select.projections.push_back(std::move(projection));
    }
    if (select.projections.empty()) return fail("expected variables, or *");
    return {};
}

Result<void> Parser::read_where(Select& select) {
    static_cast<void>(take_word("WHERE"));
    DLOG_TRY_ASSIGN(select.where, read_group());
    return {};
}

Result<void> Parser::read_modifiers(Select& select) {
    DLOG_TRY(read_group_keys(select));
    has_aggregates_ = true;
    if (take_word("HAVING")) {
        do {
            DLOG_TRY_ASSIGN(Expression condition, read_constraint());
            select.having.push_back(std::move(condition));
        } while (is_sign("(") || token_.kind == TokenKind::kIri || token_.kind == TokenKind::kName);
    }
    DLOG_TRY(read_order(select));
    has_aggregates_ = false;
    DLOG_TRY(read_slice(select));
    if (take_word("VALUES")) {
        DLOG_TRY_ASSIGN(select.values, read_values());
    }
    return {};
}

Result<void> Parser::read_group_keys(Select& select) {
    if (!take_word("GROUP")) return {};
    DLOG_TRY(expect_word("BY"));
    select.is_grouped = true;
    const auto is_end = [&] {
        if (token_.kind == TokenKind::kEnd || is_sign("}")) return true;
        return std::ranges::any_of(
            std::initializer_list<std::string_view>{"HAVING", "ORDER", "LIMIT", "OFFSET", "VALUES"},
            [&](std::string_view word) { return is_word(word); });
    };
    do {
        GroupKey key;
        if (token_.kind == TokenKind::kVariable) {
            key.variable = variable(token_.text);
            key.expression = {.op = Operator::kVariable, .variable = key.variable};
            advance();
        } else if (take_sign("(")) {
            DLOG_TRY_ASSIGN(key.expression, read_expression());
            if (take_word("AS")) {
                if (token_.kind != TokenKind::kVariable) return fail("expected a variable");
                key.variable = variable(token_.text);
                if (select.where->visible.contains(key.variable))
                    return fail("the variable after AS is already bound in WHERE");
                advance();
            }
            DLOG_TRY(expect_sign(")"));
        } else {
            DLOG_TRY_ASSIGN(key.expression, read_constraint());
        }
        select.keys.push_back(std::move(key));
    } while (!is_end());
    return {};
}

Result<void> Parser::read_order(Select& select) {
    if (!take_word("ORDER")) return {};
    DLOG_TRY(expect_word("BY"));
    while (true) {
        OrderKey key{.is_descending = is_word("DESC")};
        const bool has_direction = key.is_descending || is_word("ASC");
        if (has_direction) advance();
        const bool is_end = token_.kind == TokenKind::kEnd || is_sign("}") || is_word("LIMIT") ||
                            is_word("OFFSET") || is_word("VALUES");
        if (is_end && !has_direction && !select.order.empty()) return {};
        if (has_direction) {
            DLOG_TRY_ASSIGN(key.expression, read_bracketed());
        } else if (token_.kind == TokenKind::kVariable) {
            key.expression = {.op = Operator::kVariable, .variable = variable(token_.text)};
            advance();
        } else {
            DLOG_TRY_ASSIGN(key.expression, read_constraint());
        }
        select.order.push_back(std::move(key));
    }
}

Result<void> Parser::read_slice(Select& select) {
    bool has_offset = false;
    while ((is_word("LIMIT") && !select.limit) || (is_word("OFFSET") && !has_offset)) {
        const bool is_limit = is_word("LIMIT");
        advance();
        std::uint64_t number = 0;
        const std::string& digits = token_.text;
        const auto read = std::from_chars(digits.data(), digits.data() + digits.size(), number);
        if (token_.kind != TokenKind::kInteger || read.ec != std::errc() || number > INT64_MAX)
            return fail("expected a number");
        advance();
        if (is_limit) {
            select.limit = number;
        } else {
            select.offset = number;
            has_offset = true;
        }
    }
    return {};
}

Result<void> Parser::finish_select(Select& select, bool is_all, std::size_t at) {
    const auto find_aggregates = [&](const Expression& expression) {
        const auto is_aggregate = [](const Expression& each) {
            return each.op == Operator::kAggregate;
        };
        select.is_grouped = select.is_grouped || any_expression(expression, is_aggregate);
    };
    for (const Projection& projection : select.projections) {
        if (projection.expression) find_aggregates(*projection.expression);
    }
    for (const Expression& condition : select.having) find_aggregates(condition);
    for (const OrderKey& key : select.order) find_aggregates(key.expression);
    if (is_all) {
        if (select.is_grouped)
            return fail_at(at, "SELECT * is not allowed with GROUP BY or aggregates");
        for (const int variable : select.where->visible)
            select.projections.push_back({.variable = variable});
        return {};
    }
    std::set<int> named;
    for (const Projection& projection : select.projections) {
        const int variable = projection.variable;
        const bool is_taken = projection.expression && (select.where->visible.contains(variable) ||
                                                        named.contains(variable));
        if (is_taken)
            return fail_at(at, "the variable ?" + variables_[static_cast<std::size_t>(variable)] +
                                   " is already bound");
        named.insert(variable);
    }
    // SELECT ?x ?x has one column.
    std::erase_if(select.projections, [&](const Projection& projection) {
        return named.erase(projection.variable) == 0;
    });
    return select.is_grouped ? check_grouping(select, at) : Result<void>();
}

/// A grouped query may project only grouping keys and aggregates (§19.8, note 12).
Result<void> Parser::check_grouping(const Select& select, std::size_t at) const {
    std::set<int> known;
    for (const GroupKey& key : select.keys) known.insert(key.variable);
    int unknown = kNoVariable;
    const auto check = [&](const Expression& expression) {
        for_each_expression(expression, [&](const Expression& each) {
            if (each.op == Operator::kVariable && !known.contains(each.variable))
                unknown = each.variable;
        });
    };
    for (const Projection& projection : select.projections) {
        check(projection.expression.value_or(
            Expression{.op = Operator::kVariable, .variable = projection.variable}));
        known.insert(projection.variable);
    }
    if (unknown == kNoVariable) return {};
    return fail_at(at, "?" + variables_[static_cast<std::size_t>(unknown)] +
                           " is not a grouping key: add it to GROUP BY, or use it in an aggregate");
}

Result<std::shared_ptr<const Select>> Parser::read_subselect() {
    auto select = std::make_shared<Select>();
    const std::size_t at = token_.at;
    bool is_all = false;
    DLOG_TRY(read_select_clause(*select, is_all));
    DLOG_TRY(read_where(*select));
    DLOG_TRY(read_modifiers(*select));
    DLOG_TRY(finish_select(*select, is_all, at));
    return select;
}

Result<Expression> Parser::read_inner_expression() {
    is_inner_ = true;
    advance();
    DLOG_TRY_ASSIGN(Expression expression, read_expression());
    if (token_.kind != TokenKind::kEnd || broken_)
        return fail("expected the end of the expression");
    return expression;
}

Result<Request> parse(std::string_view text, std::string_view base) {
    return Parser(text, base).read_request();
}

Result<Expression> parse_expression(std::string_view text) {
    return Parser(text, {}).read_inner_expression();
}

}  // namespace dlog::sparql
