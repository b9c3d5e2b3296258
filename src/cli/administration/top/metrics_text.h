/// Parses a node's /metrics response (Prometheus text format 0.0.4).
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "console/monitor/counters.h"

namespace dlog::cli {

/// Maps each series, such as `dlog_connections` or `dlog_requests_total{api="Fetch"}`, to its
/// value.
using Metrics = std::map<std::string, double, std::less<>>;

/// Skips lines that are not samples, such as comments or a non-Prometheus response.
[[nodiscard]] Metrics parse_metrics(std::string_view text);

/// Extracts a node's counters from its metrics. Missing counters are 0.
[[nodiscard]] monitor::Counters counters_of(const Metrics& metrics);

}  // namespace dlog::cli
