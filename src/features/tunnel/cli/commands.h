/// The commands of the WireGuard tunnel.
#pragma once

#include "cli/command.h"

namespace dlog::tunnel {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::tunnel
