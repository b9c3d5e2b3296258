/// Declares the Parser class, which is implemented mainly in clause_parser.cc and
/// expression_parser.cc.
#pragma once

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "graphs/cypher/parser/parser.h"
#include "graphs/cypher/parser/tokens.h"

namespace dlog::cypher {

/// A recursive descent parser, so nesting depth is limited.
class Parser {
  public:
    Parser(std::string_view text, std::vector<Token> tokens)
        : text_(text), tokens_(std::move(tokens)) {
        // `peek` returns the final kEnd token for any lookahead past the end.
        DLOG_ASSERT(!tokens_.empty() && tokens_.back().kind == Token::Kind::kEnd);
    }

    Result<Query> read_query();
    /// Parses an expression serialized by `write_expression`, with its source positions.
    Result<ExpressionPtr> read_written();

  private:
    // ---- Tokens
    [[nodiscard]] const Token& peek(std::size_t ahead = 0) const {
        return tokens_[std::min(next_ + ahead, tokens_.size() - 1)];
    }
    [[nodiscard]] bool sees(std::string_view sign, std::size_t ahead = 0) const {
        return peek(ahead).kind == Token::Kind::kSign && peek(ahead).text == sign;
    }
    /// `word` is an uppercase keyword. The match is case-insensitive.
    [[nodiscard]] bool at_keyword(std::string_view word, std::size_t ahead = 0) const;
    bool take(std::string_view sign);
    bool take_keywords(std::initializer_list<std::string_view> words);
    Result<void> need(std::string_view sign);
    Result<void> expect_keyword(std::string_view word);
    [[nodiscard]] std::unexpected<Error> fail_here(std::string_view expected,
                                                   Reason reason = Reason::kUnexpectedSyntax) const;
    [[nodiscard]] bool sees_name(std::size_t ahead = 0) const {
        return peek(ahead).kind == Token::Kind::kName ||
               peek(ahead).kind == Token::Kind::kQuotedName;
    }
    Result<std::string> read_name(std::string_view what);
    /// Rejects names that are reserved for anonymous variables (see `anonymous`).
    Result<std::string> read_variable();
    /// Returns a generated name if the pattern has no variable.
    Result<std::string> read_element_variable();
    Result<std::vector<std::string>> read_labels();

    // ---- Expressions
    Result<ExpressionPtr> make(Expression expression) const;
    Result<ExpressionPtr> read_expression() { return read_operators(0); }
    /// Parses operators whose precedence is at least `power`.
    Result<ExpressionPtr> read_operators(int power);
    Result<ExpressionPtr> read_unary();
    Result<ExpressionPtr> read_unary_within(std::uint32_t at, bool is_negated);
    Result<ExpressionPtr> read_postfix();
    Result<ExpressionPtr> read_brackets(ExpressionPtr base);
    Result<ExpressionPtr> read_primary();
    Result<ExpressionPtr> read_parentheses();
    Result<ExpressionPtr> read_positioned();
    Result<ExpressionPtr> read_word();
    Result<ExpressionPtr> read_case();
    Result<ExpressionPtr> read_list();
    Result<ExpressionPtr> read_map();
    Result<ExpressionPtr> read_call(std::string name, std::uint32_t at);
    Result<ExpressionPtr> read_quantifier(std::string name, std::uint32_t at);
    Result<ExpressionPtr> read_reduce(std::uint32_t at);
    /// Checks and increments the subquery depth. Call it before parsing a nested pattern or query.
    Result<void> enter_subquery();
    Result<ExpressionPtr> read_exists();
    Result<ExpressionPtr> read_pattern_comprehension(std::uint32_t at);
    Result<ExpressionPtr> read_pattern(std::uint32_t at, bool is_bare);
    Result<std::vector<ExpressionPtr>> read_all(std::string_view end);
    /// Whether the parenthesis starts a pattern with a relationship, rather than a parenthesized
    /// expression.
    [[nodiscard]] bool sees_pattern(std::size_t ahead = 0) const;

    // ---- Patterns
    Result<PathPattern> read_path();
    Result<void> read_elements(PathPattern& path);
    Result<NodePattern> read_node();
    Result<RelationshipPattern> read_relationship();
    Result<void> read_relationship_details(RelationshipPattern& relationship);
    Result<Hops> read_hops();
    Result<ExpressionPtr> read_properties();
    Result<std::vector<PathPattern>> read_paths();
    std::string anonymous() { return ' ' + std::to_string(++anonymous_count_); }

    // ---- Clauses
    /// Parses the query parts separated by UNION.
    Result<Query> read_parts();
    Result<Part> read_part();
    /// Adds a clause to the part, or returns false if none begins here.
    Result<bool> read_clause(Part& part);
    Result<bool> read_writing_clause(Part& part);
    Result<Match> read_match(bool is_optional);
    Result<Projection> read_projection(bool is_return);
    Result<Item> read_item();
    Result<void> read_order(Projection& projection);
    Result<std::vector<Assignment>> read_assignments();
    Result<std::vector<Assignment>> read_removals();
    Result<Merge> read_merge();
    Result<Foreach> read_foreach();
    Result<Call> read_call_clause();
    /// Fails with a suggested alternative if an unsupported Neo4j clause starts here.
    [[nodiscard]] Result<void> reject_unsupported() const;
    [[nodiscard]] Result<void> reject_procedure() const;
    [[nodiscard]] std::unexpected<Error> reject_clause() const;

    std::string_view text_;
    std::vector<Token> tokens_;
    std::size_t next_ = 0;
    int nesting_ = 0;
    int subquery_depth_ = 0;
    int anonymous_count_ = 0;
    bool has_positions_ = false;
};

}  // namespace dlog::cypher
