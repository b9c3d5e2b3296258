/// SQL functions over documents: jsonpath(), jsonpath_exists() and xpath().
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

void add_document_functions(duckdb::DatabaseInstance& database);

}  // namespace dlog::duck
