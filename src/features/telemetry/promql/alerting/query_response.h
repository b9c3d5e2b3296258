/// Parses responses of `/api/v1/query`.
#pragma once

#include <cstddef>
#include <string_view>
#include <vector>

#include "telemetry/promql/alerting/labels.h"

namespace dlog::alerting {

struct Element {
    Labels labels;
    double value = 0;  ///< 0 for a histogram, as in Prometheus
    /// The stored form of a native histogram, if the query asked for it with `histograms=stored`.
    std::string histogram = {};
};
using Vector = std::vector<Element>;

inline constexpr std::size_t kAnswerBytesMax = 16 << 20;

/// A scalar becomes one element without labels. An error in the response is returned unchanged.
[[nodiscard]] Result<Vector> parse_query_response(std::string_view body);

}  // namespace dlog::alerting
