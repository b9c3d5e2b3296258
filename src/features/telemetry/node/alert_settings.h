/// Reads the settings that begin with `alerts.`.
#pragma once

#include "alerts/settings.h"
#include "server/config.h"

namespace dlog::server {

/// Does not read the rule files. Errors never include a URL, because it may contain a password.
[[nodiscard]] ConfigResult<alerts::Settings> make_alert_settings(const Config& config);

}  // namespace dlog::server
