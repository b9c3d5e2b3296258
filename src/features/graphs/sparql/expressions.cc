// Expressions (SPARQL §19.8, rules 106 to 138).
#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/ascii.h"
#include "base/result.h"
#include "graphs/sparql/signatures.h"
#include "graphs/sparql/syntax.h"
#include "graphs/sparql/term.h"

namespace dlog::sparql {

namespace {

/// Binary operators by increasing precedence. Comparisons rank between the second and third level.
constexpr std::array<std::array<Operator, 2>, 4> kLevels = {
    {{Operator::kOr, Operator::kOr},
     {Operator::kAnd, Operator::kAnd},
     {Operator::kAdd, Operator::kSubtract},
     {Operator::kMultiply, Operator::kDivide}}};
constexpr int kRelationLevel = 2;

constexpr std::array<std::pair<std::string_view, Aggregate>, 7> kAggregates = {
    {{"COUNT", Aggregate::kCount},
     {"SUM", Aggregate::kSum},
     {"MIN", Aggregate::kMin},
     {"MAX", Aggregate::kMax},
     {"AVG", Aggregate::kAvg},
     {"SAMPLE", Aggregate::kSample},
     {"GROUP_CONCAT", Aggregate::kGroupConcat}}};

Expression make(Operator op, std::vector<Expression> arguments) {
    return {.op = op, .arguments = std::move(arguments)};
}

}  // namespace

Result<Expression> Parser::read_expression() {
    return descend([&] { return read_infixes(0); });
}

Result<Expression> Parser::read_infixes(int level) {
    const int chain_before = std::exchange(chain_, 0);
    const auto read_operand = [&]() -> Result<Expression> {
        if (level + 1 == kRelationLevel) return read_relation();
        return level + 1 < static_cast<int>(kLevels.size()) ? read_infixes(level + 1)
                                                            : read_unary();
    };
    DLOG_TRY_ASSIGN(Expression left, read_operand());
    while (true) {
        const auto* const infix = std::ranges::find_if(kInfixes, [&](const Infix& each) {
            return is_sign(each.sign) &&
                   std::ranges::count(kLevels[static_cast<std::size_t>(level)], each.op) > 0;
        });
        if (infix == kInfixes.end()) {
            chain_ = std::max(chain_, chain_before);
            return left;
        }
        advance();
        DLOG_TRY(count(expressions_, kExpressionsMax, "operators and terms"));
        DLOG_TRY_ASSIGN(Expression right, read_operand());
        // Flatten a || b || c into one node, so that long chains do not make the AST deep.
        const bool is_list = infix->op == Operator::kOr || infix->op == Operator::kAnd;
        if (is_list && left.op == infix->op) {
            left.arguments.push_back(std::move(right));
            continue;
        }
        left = make(infix->op, {std::move(left), std::move(right)});
        if (!is_list) DLOG_TRY(count(chain_, kChainMax, "chained arithmetic operators"));
    }
}

Result<Expression> Parser::read_relation() {
    DLOG_TRY_ASSIGN(Expression left, read_infixes(kRelationLevel));
    for (const Infix& infix : kInfixes) {
        const bool is_relation =
            infix.op >= Operator::kEqual && infix.op <= Operator::kGreaterOrEqual;
        if (!is_relation || !take_sign(infix.sign)) continue;
        DLOG_TRY_ASSIGN(Expression right, read_infixes(kRelationLevel));
        return make(infix.op, {std::move(left), std::move(right)});
    }
    const bool is_negated = take_word("NOT");
    if (!take_word("IN")) {
        if (is_negated) return fail("expected IN after NOT");
        return left;
    }
    Expression in = make(is_negated ? Operator::kNotIn : Operator::kIn, {std::move(left)});
    DLOG_TRY(read_arguments(in));
    return in;
}

Result<Expression> Parser::read_unary() {
    DLOG_TRY(count(expressions_, kExpressionsMax, "operators and terms"));
    if (begins_literal()) {
        DLOG_TRY_ASSIGN(std::string term, read_literal());
        return Expression{.op = Operator::kTerm, .term = std::move(term)};
    }
    if (take_sign("!")) {
        DLOG_TRY_ASSIGN(Expression negated, descend([&] { return read_unary(); }));
        return make(Operator::kNot, {std::move(negated)});
    }
    if (take_sign("-")) {
        DLOG_TRY_ASSIGN(Expression negated, read_primary());
        return make(Operator::kNegate, {std::move(negated)});
    }
    static_cast<void>(take_sign("+"));
    return read_primary();
}

Result<Expression> Parser::read_primary() {
    if (is_sign("(")) return read_bracketed();
    if (token_.kind == TokenKind::kVariable) {
        Expression read{.op = Operator::kVariable};
        if (is_inner_) {
            const std::string& digits = token_.text;
            std::from_chars(digits.data(), digits.data() + digits.size(), read.variable);
            if (read.variable < 0) return fail("expected a numbered variable");
        } else {
            read.variable = variable(token_.text);
        }
        advance();
        return read;
    }
    if (begins_literal()) {
        DLOG_TRY_ASSIGN(std::string term, read_literal());
        return Expression{.op = Operator::kTerm, .term = std::move(term)};
    }
    return read_call();
}

Result<Expression> Parser::read_bracketed() {
    DLOG_TRY(expect_sign("("));
    DLOG_TRY_ASSIGN(Expression expression, read_expression());
    DLOG_TRY(expect_sign(")"));
    return expression;
}

Result<Expression> Parser::read_constraint() {
    if (is_sign("(")) return read_bracketed();
    const bool is_name = token_.kind == TokenKind::kIri || token_.kind == TokenKind::kName;
    DLOG_TRY_ASSIGN(Expression call, read_call());
    if (is_name && call.op == Operator::kTerm) return fail("expected ( after the function name");
    return call;
}

Result<Expression> Parser::read_call() {
    if (token_.kind == TokenKind::kIri || token_.kind == TokenKind::kName) {
        DLOG_TRY_ASSIGN(std::string iri, read_iri());
        Expression call{.op = is_sign("(") ? Operator::kCast : Operator::kTerm,
                        .term = std::move(iri)};
        if (call.op == Operator::kCast) DLOG_TRY(read_arguments(call));
        return call;
    }
    if (take_word("EXISTS")) return read_exists(false);
    if (take_word("NOT")) {
        DLOG_TRY(expect_word("EXISTS"));
        return read_exists(true);
    }
    for (const auto& [name, aggregate] : kAggregates) {
        if (is_word(name)) return read_aggregate(aggregate);
    }
    const auto* const found = std::ranges::find_if(
        kSignatures, [&](const Signature& signature) { return is_word(signature.name); });
    if (found == kSignatures.end()) return fail("expected an expression");
    const std::size_t at = token_.at;
    advance();
    Expression call{.op = Operator::kCall, .function = found->function};
    DLOG_TRY(read_arguments(call));
    const auto given = static_cast<int>(call.arguments.size());
    if (given < found->least || given > (is_inner_ ? found->most_inside : found->most)) {
        return fail_at(at, std::string(found->name) + " has the wrong number of arguments");
    }
    if (call.function == Function::kBound && call.arguments[0].op != Operator::kVariable) {
        return fail_at(at, "BOUND takes a variable");
    }
    if (call.function == Function::kIri && !is_inner_ && !base_.empty()) {
        call.arguments.push_back({.op = Operator::kTerm, .term = text_term(base_)});
    }
    return call;
}

Result<Expression> Parser::read_exists(bool is_negated) {
    DLOG_TRY_ASSIGN(GroupPtr group, read_group());
    return Expression{.op = is_negated ? Operator::kNotExists : Operator::kExists,
                      .group = std::move(group)};
}

Result<Expression> Parser::read_aggregate(Aggregate aggregate) {
    if (!has_aggregates_) {
        return fail(
            "aggregates are allowed only in SELECT, HAVING and ORDER BY, and cannot be nested");
    }
    advance();
    Expression read{.op = Operator::kAggregate, .aggregate = aggregate};
    DLOG_TRY(expect_sign("("));
    read.is_distinct = take_word("DISTINCT");
    const bool counts_rows = aggregate == Aggregate::kCount && take_sign("*");
    if (!counts_rows) {
        has_aggregates_ = false;
        auto argument = read_expression();
        has_aggregates_ = true;
        if (!argument) return argument;
        read.arguments.push_back(*std::move(argument));
    }
    if (aggregate == Aggregate::kGroupConcat) {
        read.term = " ";
        if (take_sign(";")) {
            DLOG_TRY(expect_word("SEPARATOR"));
            DLOG_TRY(expect_sign("="));
            if (token_.kind != TokenKind::kString) return fail("expected a string");
            read.term = token_.text;
            advance();
        }
    }
    DLOG_TRY(expect_sign(")"));
    return read;
}

Result<void> Parser::read_arguments(Expression& call) {
    DLOG_TRY(expect_sign("("));
    if (take_sign(")")) return {};
    // The grammar allows DISTINCT for user-defined aggregates. A cast ignores it.
    if (call.op == Operator::kCast) static_cast<void>(take_word("DISTINCT"));
    do {
        DLOG_TRY_ASSIGN(Expression argument, read_expression());
        call.arguments.push_back(std::move(argument));
    } while (take_sign(","));
    return expect_sign(")");
}

bool Parser::begins_literal() const {
    if (token_.kind == TokenKind::kString || token_.is_number()) return true;
    if (is_word("true") || is_word("false")) return true;
    if (!is_sign("+") && !is_sign("-")) return false;
    // A sign is part of the literal only if a number follows immediately.
    const char next = token_.end < text_.size() ? text_[token_.end] : '\0';
    const char after = token_.end + 1 < text_.size() ? text_[token_.end + 1] : '\0';
    return is_digit(next) || (next == '.' && is_digit(after));
}

}  // namespace dlog::sparql
