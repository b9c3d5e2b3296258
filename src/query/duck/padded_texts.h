/// PostgreSQL's `char(n)`. A value is a VARCHAR without its trailing spaces, in records, keys and
/// plans alike, so comparisons, groups, length() and casts to text need no change. That leaves:
/// 1. Writes, casts and the reading of records remove the spaces (`type_modifiers.h`).
/// 2. So does a plan, from a literal, parameter or `varchar` that meets a `char(n)`.
/// 3. A plan pads the arguments of the few functions that see the spaces, such as LIKE.
/// 4. A statement pads its result columns.
#pragma once

#include <string_view>

#include "duck/plan_expressions.h"

namespace dlog::duck {

/// Does steps 2 and 3, once, in a plan that is not optimized yet. Throws 0A000 if a function needs
/// the padding of values whose length is unknown.
void correct_padded_texts(duckdb::ClientContext& context, duckdb::LogicalOperator& plan);

/// Wraps the value in a call of `kFitFunction`. Its type stays the same.
void fit_expression(duckdb::ClientContext& context, BoundPtr& value, std::string_view declared);

}  // namespace dlog::duck
