/// Parses a node's answer at /metrics: Prometheus' text format, version 0.0.4.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "monitor/counters.h"

namespace dlog::cli {

/// The value of every series, by the text before the value: `dlog_connections`,
/// `dlog_requests_total{api="Fetch"}`.
using Metrics = std::map<std::string, double, std::less<>>;

/// Skips lines that are not samples, for example comments or the answer of another program.
[[nodiscard]] Metrics parse_metrics(std::string_view text);

/// Finds the counters of a node among its metrics. One that is missing is 0.
[[nodiscard]] monitor::Counters counters_of(const Metrics& metrics);

}  // namespace dlog::cli
