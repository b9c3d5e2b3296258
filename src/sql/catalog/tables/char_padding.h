/// Implements PostgreSQL's `char(n)`. A value is a VARCHAR without its trailing spaces, in records,
/// keys and plans alike, so comparisons, grouping, length() and casts to text need no change. The
/// remaining work is:
/// 1. Writes, casts and record decoding trim the spaces (`type_modifiers.h`).
/// 2. A plan trims a literal, parameter or `varchar` that is compared or combined with a `char(n)`.
/// 3. A plan pads the arguments of the few functions that depend on the spaces, such as LIKE.
/// 4. A statement pads its result columns. If a column mixes lengths or contains row values, its
///    plan pads each value where the length is still known.
#pragma once

#include <string_view>
#include <vector>

#include "duck/plan_expressions.h"

namespace dlog::duck {

/// While this guard exists, plans pad the given result columns.
class PaddedResultScope {
  public:
    PaddedResultScope(duckdb::ClientContext& context, std::vector<std::size_t> columns);
    PaddedResultScope(const PaddedResultScope&) = delete;
    PaddedResultScope& operator=(const PaddedResultScope&) = delete;
    ~PaddedResultScope();

  private:
    duckdb::ClientContext& context_;
};

/// Performs steps 2 to 4. Call it once, before the plan is optimized. Throws SQLSTATE 0A000 if a
/// function needs the padding of values whose length is unknown.
void apply_char_padding(duckdb::ClientContext& context,
                        duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

/// Wraps the value in a call of `kFitFunction`. Its type stays the same.
void fit_expression(duckdb::ClientContext& context, BoundPtr& value, std::string_view declared);

}  // namespace dlog::duck
