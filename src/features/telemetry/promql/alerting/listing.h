/// Builds the responses to `GET /api/v1/rules` and `GET /api/v1/alerts`
/// (prometheus.io/docs/prometheus/latest/querying/api/#rules).
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "telemetry/promql/alerting/labels.h"
#include "telemetry/promql/alerting/rule_set.h"

namespace dlog::alerting {

using Parameters = std::vector<std::pair<std::string, std::string>>;

/// Validates the parameters of `/api/v1/rules`.
[[nodiscard]] Result<void> check_parameters(const Parameters& parameters);

/// The parameters `type`, `rule_name[]`, `rule_group[]`, `file[]` and `exclude_alerts` filter the
/// list.
[[nodiscard]] std::string rules_json(const RuleSet& rules, const Parameters& parameters);
/// Lists the pending and firing alerts.
[[nodiscard]] std::string alerts_json(const RuleSet& rules);

}  // namespace dlog::alerting
