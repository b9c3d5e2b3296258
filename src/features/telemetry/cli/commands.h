/// The commands of telemetry.
#pragma once

#include "cli/command.h"

namespace dlog::telemetry {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::telemetry
