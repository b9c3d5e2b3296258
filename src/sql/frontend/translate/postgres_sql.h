/// Translates user SQL so that operators and functions have PostgreSQL's semantics. DuckDB's
/// function of the same name remains available as `main.name(...)`.
#pragma once

#include <optional>
#include <string>

#include "duck/duckdb.h"

namespace dlog::duck {

class PostgresSql {
  public:
    /// Throws if the text has a malformed token.
    explicit PostgresSql(const std::string& text);

    /// Returns the input for DuckDB's parser. It has the same length as the normalized text.
    [[nodiscard]] const std::string& for_parser() const { return spelt_ ? *spelt_ : text_; }
    /// Rewrites the parse tree of `for_parser()` in place. May throw.
    void translate(duckdb::SQLStatement& statement) const;
    void translate(duckdb::unique_ptr<duckdb::ParsedExpression>& expression) const;
    /// Returns the user's SQL, adjusted so that the positions in `statement` are valid in it.
    [[nodiscard]] std::string located_text(const duckdb::SQLStatement& statement) const;

  private:
    std::string text_;
    std::optional<std::string> spelt_;
};

/// Returns whether calls of this function are translated. `name` must be lowercase.
bool is_postgres_function(const std::string& name);
/// Returns whether PostgreSQL has a built-in function of this name.
bool is_in_pg_proc(const std::string& name);

}  // namespace dlog::duck
