/// The commands of the features in this build. Only the program links it, not the library.
#pragma once

#include <vector>

#include "cli/command.h"

namespace dlog::cli {

[[nodiscard]] const std::vector<CommandSet>& feature_commands();

}  // namespace dlog::cli
