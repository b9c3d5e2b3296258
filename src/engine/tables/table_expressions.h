/// The SQL in a table's definition: defaults, checks and the keys of unique indexes. One user
/// writes it, and others compute it with their rights. So it may read nothing but its row and the
/// time. Each expression is checked twice:
///
/// 1. Its parse tree is checked before DuckDB sees it, because binding evaluates constants.
/// 2. It is bound by itself before a write uses it. That finds what its names really resolve to.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"
#include "contract/log.h"

namespace dlog::duck {

/// Throws 0A000 unless other users can safely compute this check or index key on the table's rows.
/// Needs a transaction.
void check_row_expression(duckdb::ClientContext& context, const contract::TopicPtr& table,
                          const std::string& sql);

/// Like `check_row_expression`, but a default may also take random numbers, and values of the
/// sequences that its authors may use.
void check_default(duckdb::ClientContext& context, const contract::TopicPtr& table,
                   const contract::Field& column);

/// Throws 54001 unless `schema::is_quick_to_parse` accepts the stored SQL.
void check_parse_cost(std::string_view sql);

/// Makes the binder and its future children throw 42501 when they resolve a function that may have
/// side effects. `subject` names the SQL in the error message.
void forbid_side_effects(duckdb::Binder& binder, const std::string& subject);

/// Null if the column has no default. An unsafe default becomes a placeholder, so that the table
/// stays readable; `check_default` rejects each plan that would use it.
duckdb::unique_ptr<duckdb::ParsedExpression> default_of(duckdb::ClientContext& context,
                                                        const contract::Field& field);

}  // namespace dlog::duck
