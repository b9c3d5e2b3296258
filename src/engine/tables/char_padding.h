/// PostgreSQL's `char(n)`. A value is a VARCHAR without its trailing spaces, in records, keys and
/// plans alike, so comparisons, groups, length() and casts to text need no change. That leaves:
/// 1. Writes, casts and the reading of records remove the spaces (`type_modifiers.h`).
/// 2. So does a plan, from a literal, parameter or `varchar` that meets a `char(n)`.
/// 3. A plan pads the arguments of the few functions that see the spaces, such as LIKE.
/// 4. A statement pads its result columns. If a column mixes lengths or has rows, its plan pads
///    each value where the length is still known.
#pragma once

#include <string_view>
#include <vector>

#include "duck/plan_expressions.h"

namespace dlog::duck {

/// While it exists, plans pad these columns of their results.
class PaddedResultScope {
  public:
    PaddedResultScope(duckdb::ClientContext& context, std::vector<std::size_t> columns);
    PaddedResultScope(const PaddedResultScope&) = delete;
    PaddedResultScope& operator=(const PaddedResultScope&) = delete;
    ~PaddedResultScope();

  private:
    duckdb::ClientContext& context_;
};

/// Does steps 2 to 4, once, in a plan that is not optimized yet. Throws 0A000 if a function needs
/// the padding of values whose length is unknown.
void correct_padded_texts(duckdb::ClientContext& context,
                          duckdb::unique_ptr<duckdb::LogicalOperator>& plan);

/// Wraps the value in a call of `kFitFunction`. Its type stays the same.
void fit_expression(duckdb::ClientContext& context, BoundPtr& value, std::string_view declared);

}  // namespace dlog::duck
