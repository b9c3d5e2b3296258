/// The commands of actors.
#pragma once

#include "cli/command.h"

namespace dlog::actors {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::actors
