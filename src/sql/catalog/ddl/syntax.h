/// Error and parsing helpers shared by all DDL statements.
#pragma once

#include <expected>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/sql_reader.h"
#include "ddl/database.h"

namespace dlog::ddl {

using contract::fail;
using Failure = std::unexpected<contract::Error>;

/// Returns a feature_not_supported error (0A000).
[[nodiscard]] Failure reject(std::string message, std::string hint = {});
/// Returns a syntax error (42601) at the reader's next token.
[[nodiscard]] Failure syntax_error(const SqlReader& reader);
[[nodiscard]] Done expect_end(SqlReader& reader);

[[nodiscard]] Result<std::string> read_name(SqlReader& reader);
/// Reads a full name (statements/names/binding.h). Fails with 3F000 if it has a qualifier other
/// than `public`.
[[nodiscard]] Result<std::string> read_relation(SqlReader& reader);
/// Reads `a, ONLY b`.
[[nodiscard]] Result<std::vector<std::string>> read_relations(SqlReader& reader);
/// Consumes an optional CASCADE or RESTRICT. Returns true for CASCADE.
bool take_cascade(SqlReader& reader);

/// A name in double quotes, for statements and messages.
[[nodiscard]] std::string quoted(std::string_view name);

/// `sales_city_idx`, or `sales_city_idx1` if that is taken (PostgreSQL's ChooseRelationName).
[[nodiscard]] std::string choose_name(std::string table, const std::vector<std::string>& columns,
                                      std::string_view ending,
                                      const std::function<bool(const std::string&)>& is_taken);

/// Whether the name occurs as a token in the SQL, in any role. This can rule out a dependency, but
/// only a parse tree establishes one.
[[nodiscard]] bool mentions(std::string_view sql, std::string_view name);

}  // namespace dlog::ddl
