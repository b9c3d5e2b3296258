/// The commands of the schema registry.
#pragma once

#include "cli/command.h"

namespace dlog::registry {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::registry
