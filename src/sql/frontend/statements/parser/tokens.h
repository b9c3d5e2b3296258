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
#include "statements/parser/name_source.h"

namespace dlog::parser {

/// Whether the token is one of these lowercase keywords.
[[nodiscard]] bool is_any(const SqlToken& token, std::initializer_list<std::string_view> words);

/// A reader that keeps its first error, and is at its end from then on. So a rule needs no error
/// handling: it returns an incomplete tree, which `parse` discards. Each loop must stop at the end.
class Tokens : public SqlReader {
  public:
    /// Both must outlive it. Without `source`, names must be full names.
    explicit Tokens(std::string_view text, NameSource* source = nullptr)
        : SqlReader(text), text_(text), source_(source) {}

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
    /// `a.b.c`
    names::Parts parts();
    /// Returns the full name of an object. Fails as `names::Binder`, or with 3F000.
    std::string object(names::Kind kind, names::Role role);
    std::string relation(names::Role role) { return object(names::Kind::kRelation, role); }
    /// Like `object`, for the object that the statement creates or alters.
    std::string subject(names::Kind kind, names::Role role);
    /// A name that no search path applies to. Fails with 3F000 unless its schema is `public` or
    /// `pg_temp`.
    std::string unbound_name();
    /// `[schema.]table.column`
    std::pair<std::string, std::string> column_of_table();
    /// The new name of the subject, which is in the subject's schema unless it names another.
    std::string sibling();
    /// Consumes the name of a schema, and returns the full name that the subject would have in it.
    std::string subject_in_schema();
    /// The value of a string literal.
    std::string string();
    /// The text between parentheses.
    std::string bracketed();
    /// The text that `schema::take_until` consumes.
    std::string expression(bool (*is_last)(const SqlReader&) = nullptr);
    /// The text of all remaining tokens, without trailing semicolons. It may be empty.
    std::string_view rest();

    // These give full names to text that has been consumed.

    /// See `NameSource::stored_form`. An empty text stays empty.
    std::string stored(std::string_view sql, bool is_function_body = false);
    /// For a text that begins with the name of an object, such as a type.
    std::string with_full_name(std::string_view text, names::Kind kind,
                               names::Role role = names::Role::kUse);
    /// Goes back to `start`, and calls `read` after these keywords. The rules of `schema` have no
    /// search path, so the names that they have consumed are read again.
    template <class Read>
    auto reread(SqlReader start, std::initializer_list<std::string_view> keywords, Read read) {
        while (!start.is_at_end() && !start.take(keywords)) start.skip();
        const SqlReader end = std::exchange<SqlReader>(*this, start);
        auto result = read();
        SqlReader::operator=(error_ ? SqlReader(text_.substr(text_.size())) : end);
        return result;
    }
    /// Fails with 0A000 unless the session has the default database and search path.
    void expect_default_scope(const std::string& what);

  private:
    struct Subject {
        names::Kind kind;
        names::Role role;
        names::Parts parts;
        std::string full_name;
    };

    /// `at` is the name's byte, for an error.
    std::string full_name(names::Kind kind, names::Role role, const names::Parts& parts,
                          std::size_t at);
    std::string without_schema(const names::Parts& parts);
    /// Returns nothing for a temporary or built-in object.
    std::optional<names::Name> resolved_subject();
    void fail_at(contract::Error error, std::size_t at);
    /// That of the next token, as in `contract::Error`.
    [[nodiscard]] std::uint32_t position() const;

    std::string_view text_;
    NameSource* source_;
    std::optional<Subject> subject_;
    std::optional<contract::Error> error_;
};

}  // namespace dlog::parser
