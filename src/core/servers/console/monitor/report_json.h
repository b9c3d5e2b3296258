/// Reports as JSON, for `dlog top --json` and the console.
#pragma once

#include <string>
#include <vector>

#include "console/monitor/health_checks.h"
#include "console/monitor/report.h"

namespace dlog::monitor {

// Each of these functions returns a JSON array.
[[nodiscard]] std::string nodes_json(const Report& report);
[[nodiscard]] std::string topics_json(const Report& report);
[[nodiscard]] std::string groups_json(const Report& report);
[[nodiscard]] std::string requests_json(const Report& report);
[[nodiscard]] std::string problems_json(const std::vector<Problem>& problems);

/// Returns one object with the time, nodes, topics, groups and requests.
[[nodiscard]] std::string report_json(const Report& report);

}  // namespace dlog::monitor
