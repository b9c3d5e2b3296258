/// Validates index definitions. The SQL commands are in the `ddl` module.
#pragma once

#include "contract/topic.h"
#include "duck/duckdb.h"
#include "schema/indexes.h"

namespace dlog::duck {

/// Throws if the topic does not support the index. Normalizes the column names to the topic's
/// spelling. Requires a transaction.
void check_index(duckdb::ClientContext& context, const contract::Topic& topic,
                 schema::Index& index);

}  // namespace dlog::duck
