/// Answers a query as Prometheus 3 does, for samples that are floats.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "promql/rows.h"
#include "promql/storage.h"
#include "promql/tree.h"

namespace dlog::promql {

/// As Prometheus' --query.lookback-delta.
inline constexpr std::int64_t kLookbackMs = 300'000;
/// The step of a subquery that names none: Prometheus' default `evaluation_interval`.
inline constexpr std::int64_t kDefaultStepMs = 60'000;
inline constexpr std::size_t kSubqueryStepsMax = 1'000'000;

struct Query {
    /// That of the tree, for positions in notes.
    std::string_view text;
    std::int64_t start_ms = 0;
    std::int64_t end_ms = 0;
    /// 0 for an instant query, which ends at its start.
    std::int64_t step_ms = 0;
    std::int64_t lookback_ms = kLookbackMs;
    /// For the samples that it has read and the values that it has computed, at any one time.
    std::size_t bytes_max = std::size_t{256} << 20;
};

struct Answer {
    /// A range query always has a matrix. A scalar is one series without labels.
    Type type = Type::kVector;
    std::vector<Series> series = {};
    std::string text = {};  ///< of a string
    Notes notes = {};
};

/// The expression of a range query is a scalar or an instant vector.
[[nodiscard]] Result<Answer> evaluate(const Expr& expr, const Query& query, Storage& storage);

}  // namespace dlog::promql
