/// Finds the target of a write if it has generated or identity columns.
#pragma once

#include <string>

#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns null unless the name refers to a topic with a generated column.
contract::TopicPtr find_generating_table(duckdb::ClientContext& context, const std::string& schema,
                                         const std::string& name);

/// Throws 428C9 if the statement, or the one that it executes, assigns a value to a generated
/// column or a GENERATED ALWAYS identity. Call it for each execution, since the table may have
/// changed after it was prepared.
void check_generated_targets(duckdb::ClientContext& context, const duckdb::SQLStatement& statement);
/// Like `check_generated_targets`, before the statement is bound. It skips the identity columns of
/// an INSERT from a query without a column list.
void check_unbound_targets(duckdb::ClientContext& context, const duckdb::SQLStatement& statement);

}  // namespace dlog::duck
