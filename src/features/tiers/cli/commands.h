/// The commands of tiered storage.
#pragma once

#include "cli/command.h"

namespace dlog::tiers {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::tiers
