/// Finds the target of a write if it has generated columns.
#pragma once

#include <string>

#include "contract/topic.h"
#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns null unless the name refers to a topic with a generated column.
contract::TopicPtr find_generating_table(duckdb::ClientContext& context, const std::string& schema,
                                         const std::string& name);

}  // namespace dlog::duck
