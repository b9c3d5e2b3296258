#include <algorithm>
#include <array>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "graphs/cypher/json.h"
#include "graphs/cypher/parser/parser_state.h"
#include "graphs/cypher/text_functions.h"

namespace dlog::cypher {

namespace {

struct Binary {
    std::string_view sign;
    Operator op = Operator::kOr;
    int power = 0;
};

// Operator precedence (binding power), from OR (lowest) to ^ (highest).
constexpr int kNotPower = 4;
constexpr int kComparisonPower = 5;
constexpr int kPredicatePower = 6;
constexpr std::array kWords = {
    Binary{"OR", Operator::kOr, 1},
    Binary{"XOR", Operator::kXor, 2},
    Binary{"AND", Operator::kAnd, 3},
    Binary{"IN", Operator::kIn, kPredicatePower},
    Binary{"CONTAINS", Operator::kContains, kPredicatePower},
};
constexpr std::array kBinarySigns = {
    Binary{"=", Operator::kEqual, kComparisonPower},
    Binary{"<>", Operator::kNotEqual, kComparisonPower},
    Binary{"<", Operator::kLess, kComparisonPower},
    Binary{"<=", Operator::kLessOrEqual, kComparisonPower},
    Binary{">", Operator::kGreater, kComparisonPower},
    Binary{">=", Operator::kGreaterOrEqual, kComparisonPower},
    Binary{"=~", Operator::kMatches, kPredicatePower},
    Binary{"+", Operator::kAdd, 7},
    Binary{"-", Operator::kSubtract, 7},
    Binary{"*", Operator::kMultiply, 8},
    Binary{"/", Operator::kDivide, 8},
    Binary{"%", Operator::kModulo, 8},
    Binary{"^", Operator::kPower, 9},
};

Expression binary(Operator op, std::uint32_t at, ExpressionPtr left, ExpressionPtr right) {
    return {
        .form = Form::kOperator, .op = op, .at = at, .parts = {std::move(left), std::move(right)}};
}

}  // namespace

ExpressionPtr make_expression(Expression expression) {
    int depth = 0;
    expression.size = 1;
    const auto add = [&](const Expression& part) {
        depth = std::max(depth, int{part.depth});
        expression.size += part.size;
    };
    for (const ExpressionPtr& part : expression.parts)
        if (part) add(*part);
    if (expression.subquery)
        for (const Expression* const part : expressions_of(*expression.subquery)) add(*part);
    expression.depth = static_cast<std::uint16_t>(std::min(depth + 1, UINT16_MAX));
    return std::make_shared<const Expression>(std::move(expression));
}

Result<ExpressionPtr> Parser::make(Expression expression) const {
    const std::uint32_t at = expression.at;
    auto made = make_expression(std::move(expression));
    if (made->depth > kDepthMax)
        return fail(Reason::kLimitExceeded, at,
                    "expressions can be nested at most " + std::to_string(kDepthMax) +
                        " levels deep; use IN with a list instead of a chain of OR");
    // Only duplicated subexpressions can make an AST larger than its source text.
    if (made->size > kQueryBytesMax)
        return fail(Reason::kLimitExceeded, at,
                    "a chained comparison or simple CASE repeats too large an expression; bind its "
                    "value with WITH");
    return made;
}

Result<ExpressionPtr> Parser::read_operators(int power) {
    // Serialized expressions have parentheses around each operator, so they need a higher limit.
    if (nesting_ == (has_positions_ ? 2 * kDepthMax : kNestingMax))
        return fail_here("nesting of at most " + std::to_string(kNestingMax) + " levels",
                         Reason::kLimitExceeded);
    ++nesting_;
    ExpressionPtr left;
    const std::uint32_t begin = peek().at;
    if (take_keywords({"NOT"})) {
        DLOG_TRY_ASSIGN(ExpressionPtr operand, read_operators(kNotPower));
        DLOG_TRY_ASSIGN(left, make({.form = Form::kOperator,
                                    .op = Operator::kNot,
                                    .at = begin,
                                    .parts = {std::move(operand)}}));
    } else {
        DLOG_TRY_ASSIGN(left, read_unary());
    }
    // The right operand of the last comparison, reused by a chained one as in 1 < x < 3.
    ExpressionPtr shared;
    for (;;) {
        const std::uint32_t at = peek().at;
        const bool is_null_test = at_keyword("IS") && kPredicatePower >= power;
        if (is_null_test) {
            const bool is_negated = take_keywords({"IS", "NOT", "NULL"});
            if (!is_negated && !take_keywords({"IS", "NULL"})) return fail_here("NULL or NOT NULL");
            DLOG_TRY_ASSIGN(left, make({.form = Form::kOperator,
                                        .op = is_negated ? Operator::kIsNotNull : Operator::kIsNull,
                                        .at = at,
                                        .parts = {std::move(left)}}));
            continue;
        }
        const Binary* found = nullptr;
        for (const Binary& sign : kBinarySigns)
            if (sees(sign.sign)) found = &sign;
        for (const Binary& word : kWords)
            if (at_keyword(word.sign)) found = &word;
        constexpr Binary kStarts{"STARTS", Operator::kStartsWith, kPredicatePower};
        constexpr Binary kEnds{"ENDS", Operator::kEndsWith, kPredicatePower};
        if (at_keyword("STARTS") && at_keyword("WITH", 1)) found = &kStarts;
        if (at_keyword("ENDS") && at_keyword("WITH", 1)) found = &kEnds;
        if (found == nullptr || found->power < power) break;
        next_ += found == &kStarts || found == &kEnds ? 2 : 1;
        DLOG_TRY_ASSIGN(ExpressionPtr right, read_operators(found->power + 1));
        if (found->power == kComparisonPower && shared) {
            DLOG_TRY_ASSIGN(ExpressionPtr next, make(binary(found->op, at, shared, right)));
            DLOG_TRY_ASSIGN(left,
                            make(binary(Operator::kAnd, at, std::move(left), std::move(next))));
        } else {
            DLOG_TRY_ASSIGN(left, make(binary(found->op, at, std::move(left), right)));
        }
        shared = found->power == kComparisonPower ? std::move(right) : nullptr;
    }
    --nesting_;
    return left;
}

Result<ExpressionPtr> Parser::read_unary() {
    const std::uint32_t at = peek().at;
    if (take("+")) return read_unary_within(at, false);
    if (!take("-")) return read_postfix();
    const Token& number = peek();
    const bool is_literal = number.kind == Token::Kind::kNumber && !sees(".", 1) && !sees("[", 1);
    if (!is_literal) return read_unary_within(at, true);
    ++next_;
    Value value;
    if (number.value.kind() == Kind::kFloat)
        value = Value(-number.value.number());
    else
        value = Value(number.is_least_integer ? INT64_MIN : -number.value.integer());
    return make({.form = Form::kLiteral, .at = at, .literal = std::move(value)});
}

Result<ExpressionPtr> Parser::read_unary_within(std::uint32_t at, bool is_negated) {
    if (nesting_ == kNestingMax)
        return fail_here("a shorter chain of unary operators", Reason::kLimitExceeded);
    ++nesting_;
    DLOG_TRY_ASSIGN(ExpressionPtr operand, read_unary());
    --nesting_;
    if (!is_negated) return operand;
    return make(
        {.form = Form::kOperator, .op = Operator::kMinus, .at = at, .parts = {std::move(operand)}});
}

Result<ExpressionPtr> Parser::read_postfix() {
    DLOG_TRY_ASSIGN(ExpressionPtr base, read_primary());
    for (;;) {
        const std::uint32_t at = peek().at;
        if (take(".")) {
            DLOG_TRY_ASSIGN(std::string name, read_name("a property name"));
            DLOG_TRY_ASSIGN(base, make({.form = Form::kProperty,
                                        .at = at,
                                        .name = std::move(name),
                                        .parts = {std::move(base)}}));
        } else if (take("[")) {
            DLOG_TRY_ASSIGN(base, read_brackets(std::move(base)));
        } else if (sees(":") && (base->form == Form::kVariable || base->form == Form::kProperty)) {
            DLOG_TRY_ASSIGN(std::vector<std::string> labels, read_labels());
            DLOG_TRY_ASSIGN(base, make({.form = Form::kHasLabels,
                                        .at = at,
                                        .names = std::move(labels),
                                        .parts = {std::move(base)}}));
        } else if (sees("{") && sees(".", 1)) {
            return fail(Reason::kUnsupported, at,
                        "map projections are not supported; write {name: n.name} for n {.name}, "
                        "and properties(n) for n {.*}");
        } else {
            return base;
        }
    }
}

/// Parses an index, or a slice with optional bounds. The opening bracket is already consumed.
Result<ExpressionPtr> Parser::read_brackets(ExpressionPtr base) {
    const std::uint32_t at = tokens_[next_ - 1].at;
    ExpressionPtr from;
    ExpressionPtr to;
    if (!sees("..")) {
        DLOG_TRY_ASSIGN(from, read_expression());
    }
    const bool is_slice = take("..");
    if (is_slice && !sees("]")) {
        DLOG_TRY_ASSIGN(to, read_expression());
    }
    DLOG_TRY(need("]"));
    if (!is_slice)
        return make({.form = Form::kIndex, .at = at, .parts = {std::move(base), std::move(from)}});
    return make({.form = Form::kSlice,
                 .at = at,
                 .parts = {std::move(base), std::move(from), std::move(to)}});
}

Result<ExpressionPtr> Parser::read_primary() {
    const Token& token = peek();
    const auto literal = [&](Value value) {
        ++next_;
        return make({.form = Form::kLiteral, .at = token.at, .literal = std::move(value)});
    };
    switch (token.kind) {
        case Token::Kind::kNumber:
            if (token.is_least_integer)
                return fail(Reason::kIntegerOverflow, token.at,
                            "the integer does not fit in 64 bits");
            return literal(token.value);
        case Token::Kind::kBadNumber:
            return fail(Reason::kInvalidNumberLiteral, token.at, "invalid number literal");
        case Token::Kind::kString:
            return literal(Value(token.text));
        case Token::Kind::kParameter:
            ++next_;
            return make({.form = Form::kParameter, .at = token.at, .name = token.text});
        case Token::Kind::kName:
        case Token::Kind::kQuotedName:
            return read_word();
        default:
            break;
    }
    if (sees("[")) return read_list();
    if (sees("{")) return read_map();
    if (sees("(")) return read_parentheses();
    if (has_positions_ && take("@")) return read_positioned();
    return fail_here("an expression");
}

/// Parses what `write_expression` emits after "@": a JSON literal, or a source position followed by
/// a parenthesized expression.
Result<ExpressionPtr> Parser::read_positioned() {
    const Token& token = tokens_[next_++];
    if (token.kind == Token::Kind::kString) {
        DLOG_TRY_ASSIGN(Value value, decode(token.text));
        return make({.form = Form::kLiteral, .at = token.at, .literal = std::move(value)});
    }
    if (token.value.kind() != Kind::kInteger) return fail_here("a source position");
    DLOG_TRY_ASSIGN(const ExpressionPtr placed, read_parentheses());
    Expression moved = *placed;
    moved.at = static_cast<std::uint32_t>(token.value.integer());
    return make(std::move(moved));
}

Result<ExpressionPtr> Parser::read_parentheses() {
    if (sees_pattern()) return read_pattern(peek().at, true);
    DLOG_TRY(need("("));
    DLOG_TRY_ASSIGN(ExpressionPtr inner, read_expression());
    DLOG_TRY(need(")"));
    return inner;
}

Result<ExpressionPtr> Parser::read_word() {
    const Token& token = peek();
    const std::uint32_t at = token.at;
    const bool is_plain = token.kind == Token::Kind::kName;
    const bool is_call = sees("(", 1);
    if (is_plain && !is_call) {
        if (at_keyword("CASE")) return read_case();
        if (at_keyword("EXISTS") && sees("{", 1)) return read_exists();
        if ((at_keyword("COUNT") || at_keyword("COLLECT")) && sees("{", 1))
            return fail(Reason::kUnsupported, at,
                        "only EXISTS takes a subquery; use size([(a)-->(b) | 1]) to count matches, "
                        "or [(a)-->(b) | b.name] to collect them");
        for (const auto& [word, value] :
             {std::pair("TRUE", Value(true)), std::pair("FALSE", Value(false)),
              std::pair("NULL", Value())}) {
            if (!at_keyword(word)) continue;
            ++next_;
            return make({.form = Form::kLiteral, .at = at, .literal = value});
        }
    }
    std::string name = token.text;
    ++next_;
    if (is_call && is_plain) return read_call(lower_ascii(name), at);
    // A namespaced function call, such as duration.between(...).
    if (is_plain && sees(".") && sees_name(1) && sees("(", 2)) {
        name += '.' + peek(1).text;
        next_ += 2;
        return read_call(lower_ascii(name), at);
    }
    return make({.form = Form::kVariable, .at = at, .name = std::move(name)});
}

Result<ExpressionPtr> Parser::read_case() {
    Expression all{.form = Form::kCase, .at = peek().at};
    ++next_;
    ExpressionPtr subject;
    if (!at_keyword("WHEN")) {
        DLOG_TRY_ASSIGN(subject, read_expression());
    }
    while (at_keyword("WHEN")) {
        const std::uint32_t at = peek().at;
        ++next_;
        DLOG_TRY_ASSIGN(ExpressionPtr condition, read_expression());
        if (subject) {
            DLOG_TRY_ASSIGN(condition,
                            make(binary(Operator::kEqual, at, subject, std::move(condition))));
        }
        DLOG_TRY(expect_keyword("THEN"));
        DLOG_TRY_ASSIGN(ExpressionPtr value, read_expression());
        all.parts.push_back(std::move(condition));
        all.parts.push_back(std::move(value));
    }
    if (all.parts.empty()) return fail_here("WHEN");
    ExpressionPtr otherwise;
    if (take_keywords({"ELSE"})) {
        DLOG_TRY_ASSIGN(otherwise, read_expression());
    } else {
        DLOG_TRY_ASSIGN(otherwise, make({.form = Form::kLiteral, .at = all.at}));
    }
    all.parts.push_back(std::move(otherwise));
    DLOG_TRY(expect_keyword("END"));
    return make(std::move(all));
}

Result<std::vector<ExpressionPtr>> Parser::read_all(std::string_view end) {
    std::vector<ExpressionPtr> all;
    if (take(end)) return all;
    do {
        DLOG_TRY_ASSIGN(ExpressionPtr each, read_expression());
        all.push_back(std::move(each));
    } while (take(","));
    DLOG_TRY(need(end));
    return all;
}

Result<ExpressionPtr> Parser::read_list() {
    const std::uint32_t at = peek().at;
    ++next_;
    if (sees_pattern() || (sees_name() && sees("=", 1) && sees_pattern(2)))
        return read_pattern_comprehension(at);
    if (!sees_name() || !at_keyword("IN", 1)) {
        DLOG_TRY_ASSIGN(std::vector<ExpressionPtr> parts, read_all("]"));
        return make({.form = Form::kList, .at = at, .parts = std::move(parts)});
    }
    Expression all{.form = Form::kComprehension, .at = at, .names = {peek().text}};
    next_ += 2;
    all.parts.resize(3);
    DLOG_TRY_ASSIGN(all.parts[0], read_expression());
    if (take_keywords({"WHERE"})) {
        DLOG_TRY_ASSIGN(all.parts[1], read_expression());
    }
    if (take("|")) {
        DLOG_TRY_ASSIGN(all.parts[2], read_expression());
    }
    DLOG_TRY(need("]"));
    return make(std::move(all));
}

Result<ExpressionPtr> Parser::read_map() {
    Expression map{.form = Form::kMap, .at = peek().at};
    DLOG_TRY(need("{"));
    if (!take("}")) {
        do {
            DLOG_TRY_ASSIGN(std::string key, read_name("a map key"));
            DLOG_TRY(need(":"));
            DLOG_TRY_ASSIGN(ExpressionPtr value, read_expression());
            map.names.push_back(std::move(key));
            map.parts.push_back(std::move(value));
        } while (take(","));
        DLOG_TRY(need("}"));
    }
    return make(std::move(map));
}

Result<ExpressionPtr> Parser::read_call(std::string name, std::uint32_t at) {
    const bool is_quantifier =
        (name == "all" || name == "any" || name == "none" || name == "single") && sees_name(1) &&
        at_keyword("IN", 2);
    if (is_quantifier) return read_quantifier(std::move(name), at);
    if (name == "reduce" && sees_name(1) && sees("=", 2)) return read_reduce(at);
    if (name == "exists" && sees_pattern(1)) {
        DLOG_TRY(need("("));
        DLOG_TRY_ASSIGN(ExpressionPtr pattern, read_pattern(at, false));
        DLOG_TRY(need(")"));
        return pattern;
    }
    DLOG_TRY(need("("));
    if (name == "count" && take("*")) {
        DLOG_TRY(need(")"));
        return make({.form = Form::kCountAll, .at = at});
    }
    Expression call{.form = Form::kCall, .at = at, .name = std::move(name)};
    call.is_distinct = take_keywords({"DISTINCT"});
    DLOG_TRY_ASSIGN(call.parts, read_all(")"));
    return make(std::move(call));
}

Result<ExpressionPtr> Parser::read_quantifier(std::string name, std::uint32_t at) {
    Expression all{
        .form = Form::kQuantifier, .at = at, .name = std::move(name), .names = {peek(1).text}};
    next_ += 3;
    all.parts.resize(2);
    DLOG_TRY_ASSIGN(all.parts[0], read_expression());
    if (take_keywords({"WHERE"})) {
        DLOG_TRY_ASSIGN(all.parts[1], read_expression());
    }
    DLOG_TRY(need(")"));
    return make(std::move(all));
}

/// reduce(total = 0, x IN list | total + x)
Result<ExpressionPtr> Parser::read_reduce(std::uint32_t at) {
    Expression all{.form = Form::kReduce, .at = at, .names = {peek(1).text}};
    next_ += 3;
    all.parts.resize(3);
    DLOG_TRY_ASSIGN(all.parts[0], read_expression());
    DLOG_TRY(need(","));
    DLOG_TRY_ASSIGN(std::string each, read_name("a variable"));
    all.names.push_back(std::move(each));
    DLOG_TRY(expect_keyword("IN"));
    DLOG_TRY_ASSIGN(all.parts[1], read_expression());
    DLOG_TRY(need("|"));
    DLOG_TRY_ASSIGN(all.parts[2], read_expression());
    DLOG_TRY(need(")"));
    return make(std::move(all));
}

bool Parser::sees_pattern(std::size_t ahead) const {
    if (has_positions_ || !sees("(", ahead) || peek(ahead).partner == 0) return false;
    const std::size_t first = sees_name(ahead + 1) ? ahead + 2 : ahead + 1;
    const bool is_node = sees(")", first) || sees(":", first) || sees("{", first) ||
                         peek(first).kind == Token::Kind::kParameter;
    const std::size_t behind = peek(ahead).partner + 1 - next_;
    const std::size_t dash = sees("<", behind) ? behind + 1 : behind;
    const bool is_relationship =
        sees("-", dash) && (sees("[", dash + 1) ||
                            (sees("-", dash + 1) && (sees("(", dash + 2) || sees(">", dash + 2))));
    return is_node && is_relationship;
}

Result<void> Parser::enter_subquery() {
    if (subquery_depth_ == kSubqueryDepthMax)
        return fail(Reason::kLimitExceeded, peek().at,
                    "subqueries, FOREACH and pattern expressions can be nested at most " +
                        std::to_string(kSubqueryDepthMax) + " levels deep");
    ++subquery_depth_;
    return {};
}

Result<ExpressionPtr> Parser::read_pattern(std::uint32_t at, bool is_bare) {
    DLOG_TRY(enter_subquery());
    DLOG_TRY_ASSIGN(PathPattern path, read_path());
    --subquery_depth_;
    Query query;
    query.parts.emplace_back().push_back({.at = at, .what = Match{.paths = {std::move(path)}}});
    return make({.form = Form::kExists,
                 .is_bare_pattern = is_bare,
                 .at = at,
                 .subquery = std::make_shared<const Query>(std::move(query))});
}

Result<ExpressionPtr> Parser::read_pattern_comprehension(std::uint32_t at) {
    DLOG_TRY(enter_subquery());
    DLOG_TRY_ASSIGN(PathPattern path, read_path());
    Match match{.paths = {std::move(path)}};
    if (take_keywords({"WHERE"})) {
        DLOG_TRY_ASSIGN(match.where, read_expression());
    }
    DLOG_TRY(need("|"));
    DLOG_TRY_ASSIGN(ExpressionPtr value, read_expression());
    DLOG_TRY(need("]"));
    --subquery_depth_;
    Query query;
    query.parts.emplace_back().push_back({.at = at, .what = std::move(match)});
    return make({.form = Form::kPatternComprehension,
                 .at = at,
                 .parts = {std::move(value)},
                 .subquery = std::make_shared<const Query>(std::move(query))});
}

/// EXISTS { pattern WHERE condition }, or a whole query in the braces.
Result<ExpressionPtr> Parser::read_exists() {
    const std::uint32_t at = peek().at;
    next_ += 2;
    DLOG_TRY(enter_subquery());
    Query query;
    if (sees("(") || (sees_name() && sees("=", 1))) {
        DLOG_TRY_ASSIGN(Match match, read_match(false));
        query.parts.emplace_back().push_back({.at = at, .what = std::move(match)});
    } else {
        DLOG_TRY_ASSIGN(Part part, read_part());
        query.parts.push_back(std::move(part));
    }
    --subquery_depth_;
    DLOG_TRY(need("}"));
    return make({.form = Form::kExists,
                 .at = at,
                 .subquery = std::make_shared<const Query>(std::move(query))});
}

Result<ExpressionPtr> Parser::read_written() {
    has_positions_ = true;
    DLOG_TRY_ASSIGN(ExpressionPtr expression, read_expression());
    if (peek().kind != Token::Kind::kEnd) return fail_here("the end");
    return expression;
}

}  // namespace dlog::cypher
