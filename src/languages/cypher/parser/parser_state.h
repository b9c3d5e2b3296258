/// The parser's class. Its functions are in clause_parser.cc and expression_parser.cc.
#pragma once

#include <algorithm>
#include <cstddef>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "cypher/parser/parser.h"
#include "cypher/parser/tokens.h"

namespace dlog::cypher {

/// Descends by recursion, so the nesting is bounded.
class Parser {
  public:
    Parser(std::string_view text, std::vector<Token> tokens)
        : text_(text), tokens_(std::move(tokens)) {
        // `peek` returns the last token however far it looks ahead.
        DLOG_ASSERT(!tokens_.empty() && tokens_.back().kind == Token::Kind::kEnd);
    }

    Result<Query> read_query();
    /// Reads an expression as `write_expression` writes it, with its places.
    Result<ExpressionPtr> read_written();

  private:
    // ---- Tokens
    [[nodiscard]] const Token& peek(std::size_t ahead = 0) const {
        return tokens_[std::min(next_ + ahead, tokens_.size() - 1)];
    }
    [[nodiscard]] bool sees(std::string_view sign, std::size_t ahead = 0) const {
        return peek(ahead).kind == Token::Kind::kSign && peek(ahead).text == sign;
    }
    /// `word` is a keyword in capitals; the query may have it in small letters.
    [[nodiscard]] bool sees_word(std::string_view word, std::size_t ahead = 0) const;
    bool take(std::string_view sign);
    bool take_words(std::initializer_list<std::string_view> words);
    Result<void> need(std::string_view sign);
    Result<void> need_word(std::string_view word);
    [[nodiscard]] std::unexpected<Error> fail_here(std::string_view expected,
                                                   Reason reason = Reason::kUnexpectedSyntax) const;
    [[nodiscard]] bool sees_name(std::size_t ahead = 0) const {
        return peek(ahead).kind == Token::Kind::kName ||
               peek(ahead).kind == Token::Kind::kQuotedName;
    }
    Result<std::string> read_name(std::string_view what);
    /// Refuses names that the query could not have given: see `anonymous`.
    Result<std::string> read_variable();
    /// Returns a name of the parser's own if the pattern names no variable.
    Result<std::string> read_element_variable();
    Result<std::vector<std::string>> read_labels();

    // ---- Expressions
    Result<ExpressionPtr> make(Expression expression) const;
    Result<ExpressionPtr> read_expression() { return read_operators(0); }
    /// Reads operators that bind at least as strongly as `power`.
    Result<ExpressionPtr> read_operators(int power);
    Result<ExpressionPtr> read_unary();
    Result<ExpressionPtr> read_unary_within(std::uint32_t at, bool is_negated);
    Result<ExpressionPtr> read_postfix();
    Result<ExpressionPtr> read_brackets(ExpressionPtr base);
    Result<ExpressionPtr> read_primary();
    Result<ExpressionPtr> read_parentheses();
    Result<ExpressionPtr> read_placed();
    Result<ExpressionPtr> read_word();
    Result<ExpressionPtr> read_case();
    Result<ExpressionPtr> read_list();
    Result<ExpressionPtr> read_map();
    Result<ExpressionPtr> read_call(std::string name, std::uint32_t at);
    Result<ExpressionPtr> read_quantifier(std::string name, std::uint32_t at);
    Result<ExpressionPtr> read_reduce(std::uint32_t at);
    /// To be called before a pattern or a query within an expression is read.
    Result<void> enter_subquery();
    Result<ExpressionPtr> read_exists();
    Result<ExpressionPtr> read_pattern_comprehension(std::uint32_t at);
    Result<ExpressionPtr> read_pattern(std::uint32_t at, bool is_bare);
    Result<std::vector<ExpressionPtr>> read_all(std::string_view end);
    /// Whether a pattern with a relationship begins at a parenthesis, and no expression.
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
    /// The parts between UNIONs.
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
    /// Fails if a clause of Neo4j's begins here that there is not, and says what to do instead.
    [[nodiscard]] Result<void> refuse_absent() const;
    [[nodiscard]] Result<void> refuse_procedure() const;
    [[nodiscard]] std::unexpected<Error> refuse_clause() const;

    std::string_view text_;
    std::vector<Token> tokens_;
    std::size_t next_ = 0;
    int nesting_ = 0;
    int subquery_depth_ = 0;
    int anonymous_count_ = 0;
    bool has_places_ = false;
};

}  // namespace dlog::cypher
