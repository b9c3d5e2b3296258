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

/// Throws 54001 unless `schema::is_quick_to_parse` accepts the stored SQL.
void check_parse_cost(std::string_view sql);

}  // namespace dlog::duck
