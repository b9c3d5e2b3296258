/// The commands of federated topics.
#pragma once

#include "cli/command.h"

namespace dlog::federation {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::federation
