/// Only DEFAULT can be assigned to a generated column (PostgreSQL 18 §5.4).
#pragma once

#include <functional>
#include <string>

#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns null if the table does not exist or is not a topic.
using FindTarget =
    std::function<contract::TopicPtr(const std::string& schema, const std::string& table)>;

/// Throws 428C9 if an INSERT, UPDATE or MERGE assigns another value to a generated column.
void check_generated_assignments(const duckdb::SQLStatement& statement, const FindTarget& find);

}  // namespace dlog::duck
