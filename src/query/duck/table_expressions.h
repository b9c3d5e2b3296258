/// The SQL in a table's definition: defaults, checks and the keys of unique indexes. One user
/// writes it, and others compute it with their rights. So it may read nothing but its row and the
/// time.
#pragma once

#include <string>
#include <string_view>

#include "duck/duckdb.h"
#include "engine/log.h"

namespace dlog::duck {

/// Throws 0A000 unless other users can compute the expression safely. Only a default may take
/// random numbers and the values of sequences. Needs a transaction.
void check_table_expression(duckdb::ClientContext& context, std::string_view sql, bool is_default);

/// Throws 54001 unless `schema::is_quick_to_parse` accepts the stored SQL.
void check_parse_cost(std::string_view sql);

/// Makes the binder and its future children throw 42501 when they resolve a function that may have
/// side effects. `subject` names the SQL in the error message.
void forbid_side_effects(duckdb::Binder& binder, const std::string& subject);

/// Null if the column has no default, or one that is not safe: settings may be written by hand.
duckdb::unique_ptr<duckdb::ParsedExpression> default_of(duckdb::ClientContext& context,
                                                        const engine::Field& field);

}  // namespace dlog::duck
