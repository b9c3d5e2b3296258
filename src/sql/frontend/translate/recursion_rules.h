/// Where a recursive WITH query may refer to itself (`checkWellFormedRecursion` in PostgreSQL's
/// parse_cte.c). Elsewhere, the result would depend on how the rows are split into iterations.
#pragma once

#include "duck/duckdb.h"

namespace dlog::duck {

/// Throws 42P19 if the query of this WITH definition breaks a rule.
void check_recursion(duckdb::SelectStatement& definition);

}  // namespace dlog::duck
