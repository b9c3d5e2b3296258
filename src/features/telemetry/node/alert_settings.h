/// Reads the settings that begin with `alerts.`.
#pragma once

#include "daemon/config.h"
#include "telemetry/node/alerts/settings.h"

namespace dlog::telemetry {

/// Does not read the rule files. Errors never include a URL, because it may contain a password.
[[nodiscard]] daemon::ConfigResult<alerts::Settings> make_alert_settings(
    const daemon::Config& config);

}  // namespace dlog::telemetry
