/// The input of the grammar's rules.
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/sql_reader.h"
#include "contract/error.h"

namespace dlog::parser {

/// Whether the token is one of these lowercase keywords.
[[nodiscard]] bool is_any(const SqlToken& token, std::initializer_list<std::string_view> words);

/// A reader that keeps its first error, and is at its end from then on. So a rule needs no error
/// handling: it returns an incomplete tree, which `parse` discards. Each loop must stop at the end.
class Tokens : public SqlReader {
  public:
    /// `text` must outlive it.
    explicit Tokens(std::string_view text) : SqlReader(text), text_(text) {}

    [[nodiscard]] const std::optional<contract::Error>& error() const { return error_; }
    void fail(contract::Error error);
    void fail(const char* state, std::string message, std::string hint = {});
    /// Fails with 0A000.
    void reject(std::string message, std::string hint = {});
    /// Returns the value, or fails with the error and returns a default value.
    template <class T>
    T value_of(contract::Result<T> result) {
        if (result) return *std::move(result);
        fail(std::move(result).error());
        return {};
    }

    /// Like `value_of`, for the result of a rule that has stopped at the token of its syntax error.
    template <class T>
    T located(contract::Result<T> result) {
        if (!result && result.error().sqlstate == sqlstate::kSyntaxError)
            result.error().position = position();
        return value_of(std::move(result));
    }

    // These fail with a syntax error at the next token.
    void expect(bool is_valid);
    void expect_words(std::initializer_list<std::string_view> words) { expect(take(words)); }
    void expect_sign(char sign) { expect(take_sign(sign)); }
    /// Consumes trailing semicolons.
    void expect_end();

    /// Returns a reader for looking ahead.
    [[nodiscard]] SqlReader ahead() const { return *this; }
    [[nodiscard]] bool is_at(std::initializer_list<std::string_view> words) const {
        return ahead().take(words);
    }
    [[nodiscard]] bool is_at_word() const { return peek().kind == SqlToken::Kind::kWord; }
    [[nodiscard]] bool is_at_statement_end() const { return is_at_end() || peek().is_sign(';'); }
    /// The byte at which the next token begins.
    [[nodiscard]] std::size_t offset() const;
    /// Consumes one of the keywords.
    bool take_any(std::initializer_list<std::string_view> words);
    /// Consumes an optional CASCADE or RESTRICT. Returns true for CASCADE.
    bool take_cascade() { return !take({"restrict"}) && take({"cascade"}); }

    // These consume a required part.

    /// An identifier, in lowercase unless it is quoted.
    std::string name();
    /// A full name. Fails with 3F000 if it has a qualifier other than `public` or `pg_temp`.
    std::string relation();
    /// `a, ONLY b`
    std::vector<std::string> relations();
    /// The value of a string literal.
    std::string string();
    /// The text between parentheses.
    std::string bracketed();
    /// The text that `schema::take_until` consumes.
    std::string expression(bool (*is_last)(const SqlReader&) = nullptr);
    /// The text of all remaining tokens, without trailing semicolons. It may be empty.
    std::string_view rest();

  private:
    /// That of the next token, as in `contract::Error`.
    [[nodiscard]] std::uint32_t position() const;

    std::string_view text_;
    std::optional<contract::Error> error_;
};

}  // namespace dlog::parser
