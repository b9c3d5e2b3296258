/// The commands of backups.
#pragma once

#include "cli/command.h"

namespace dlog::backup {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::backup
