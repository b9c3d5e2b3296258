/// Runs DuckDB's parser on user-supplied SQL.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Like `Parser::ParseQuery`. DuckDB reserves keywords that PostgreSQL does not, such as `at` and
/// `show`, and accepts no keyword as an alias without AS. If a syntax error occurs at such a
/// keyword, parsing is retried with the keyword quoted as an identifier.
void parse_with_keyword_retry(duckdb::Parser& parser, const std::string& text);

/// Returns `text` with the quotes that parsing has added to it, or to a text of the same length, in
/// `parsed`. The positions of the parse tree are valid in the result.
std::string with_quotes_of(std::string_view parsed, std::string_view text);
/// Throws an error whose position is in `parsed`, with the corresponding one in `text`.
[[noreturn]] void raise_without_quotes(duckdb::ErrorData error, std::string_view parsed,
                                       std::string_view text);

/// Throws 54001 unless `schema::is_quick_to_parse` accepts the stored SQL.
void check_parse_cost(std::string_view sql);

}  // namespace dlog::duck
