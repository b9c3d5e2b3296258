/// The settings that begin with `alerts.`.
#pragma once

#include <string>
#include <vector>

#include "telemetry/promql/alerting/rule_state.h"
#include "web/receiver.h"

namespace dlog::alerts {

struct Settings {
    /// Paths, or `alerting::kBuiltinFile`.
    std::vector<std::string> files;
    std::vector<web::Receiver> receivers;
    alerting::Externals externals;
};

}  // namespace dlog::alerts
