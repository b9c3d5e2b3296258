/// The commands of mirroring and repartitioning.
#pragma once

#include "cli/command.h"

namespace dlog::mirror {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::mirror
