/// The commands of table files.
#pragma once

#include "cli/command.h"

namespace dlog::tablefiles {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::tablefiles
