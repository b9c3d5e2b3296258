/// Process-wide metrics, under the names that the Prometheus client libraries use.
#pragma once

#include <string>

#include "base/time.h"

namespace dlog::daemon {

/// Resident memory, CPU seconds and open files, in Prometheus' text format.
[[nodiscard]] std::string process_metrics_text();

/// Returns the sum of user and system CPU time.
[[nodiscard]] Duration process_cpu_time();

}  // namespace dlog::daemon
