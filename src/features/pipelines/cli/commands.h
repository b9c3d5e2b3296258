/// The commands of functions and triggers.
#pragma once

#include "cli/command.h"

namespace dlog::pipelines {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::pipelines
