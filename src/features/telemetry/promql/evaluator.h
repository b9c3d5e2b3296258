/// Evaluates a PromQL query with the semantics of Prometheus 3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "telemetry/promql/rows.h"
#include "telemetry/promql/storage.h"
#include "telemetry/promql/tree.h"

namespace dlog::promql {

/// The default of Prometheus' --query.lookback-delta.
inline constexpr std::int64_t kLookbackMs = 300'000;
/// The default step of a subquery, equal to Prometheus' default `evaluation_interval`.
inline constexpr std::int64_t kDefaultStepMs = 60'000;
inline constexpr std::size_t kSubqueryStepsMax = 1'000'000;

struct Query {
    /// The query text, used to report positions in warnings.
    std::string_view text;
    std::int64_t start_ms = 0;
    std::int64_t end_ms = 0;
    /// 0 for an instant query, whose end equals its start.
    std::int64_t step_ms = 0;
    std::int64_t lookback_ms = kLookbackMs;
    /// Limits the memory held at any one time for loaded samples and computed values.
    std::size_t bytes_max = std::size_t{256} << 20;
};

struct QueryResult {
    /// A range query always returns a matrix. A scalar is one series without labels.
    Type type = Type::kVector;
    std::vector<Series> series = {};
    std::string text = {};  ///< the value of a string result
    Notes notes = {};
};

/// For a range query, `expr` must be a scalar or an instant vector.
[[nodiscard]] Result<QueryResult> evaluate(const Expr& expr, const Query& query, Storage& storage);

}  // namespace dlog::promql
