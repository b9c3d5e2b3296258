/// Only DEFAULT can be assigned to a generated column, or to an identity column that is GENERATED
/// ALWAYS (PostgreSQL 18 §5.3, §5.4).
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns null if the table does not exist or is not a topic.
using FindTarget =
    std::function<contract::TopicPtr(const std::string& schema, const std::string& table)>;

/// Throws 428C9 if an INSERT, UPDATE or MERGE assigns another value to such a column. `text` is the
/// statement's SQL, since DuckDB's parser drops OVERRIDING. If it is empty, identity columns take
/// any value.
void check_generated_assignments(const duckdb::SQLStatement& statement, std::string_view text,
                                 const FindTarget& find);

}  // namespace dlog::duck
