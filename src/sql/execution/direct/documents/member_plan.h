/// Replaces the scan of a keyed table by a lookup in a member index.
#pragma once

#include <span>

#include "duck/duckdb.h"

namespace dlog::duck {

/// Returns the replacement of the placeholder `scan`, or null if no filter compares an indexed
/// member with constants. The plan keeps its filters. For `above`, see `SearchPasses`.
[[nodiscard]] duckdb::unique_ptr<duckdb::LogicalOperator> plan_member_lookup(
    duckdb::ClientContext& context, duckdb::LogicalGet& scan,
    std::span<duckdb::LogicalOperator* const> above);

}  // namespace dlog::duck
