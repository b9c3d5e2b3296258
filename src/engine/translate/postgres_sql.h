/// A user's SQL, with the meaning that its operators and functions have in PostgreSQL. DuckDB's own
/// function of a name is still there as `main.name(...)`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "duck/duckdb.h"

namespace dlog::duck {

class PostgresSql {
  public:
    /// Throws if the text has a malformed token.
    explicit PostgresSql(const std::string& text);

    /// Returns the input for DuckDB's parser, which has the length of the normalized text.
    [[nodiscard]] const std::string& for_parser() const { return spelt_ ? *spelt_ : text_; }
    /// Changes what the parser has made of `for_parser`. Throws.
    void translate(duckdb::SQLStatement& statement) const;
    void translate(duckdb::unique_ptr<duckdb::ParsedExpression>& expression) const;
    /// The user's text, spelled so that the positions in the parsed statement point into it.
    [[nodiscard]] std::string located_text(const duckdb::SQLStatement& statement) const;
    /// The statements that the parser has found, as the user wrote them.
    [[nodiscard]] std::vector<std::string> texts_of(
        const duckdb::vector<duckdb::unique_ptr<duckdb::SQLStatement>>& statements) const;

  private:
    std::string text_;
    std::optional<std::string> spelt_;
};

/// Whether calls of this name, which is in small letters, are translated.
bool is_postgres_function(const std::string& name);

}  // namespace dlog::duck
