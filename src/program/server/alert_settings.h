/// Reads the settings that begin with `alerts.`.
#pragma once

#include "alerts/settings.h"
#include "server/config.h"

namespace dlog::server {

/// It does not read the files of rules. No error repeats a URL, which may have a password.
[[nodiscard]] ConfigResult<alerts::Settings> make_alert_settings(const Config& config);

}  // namespace dlog::server
