/// The definitions of `produce`, `consume`, `forget`, `topic erase` and `topic rewind`.
#pragma once

#include <vector>

#include "cli/command.h"

namespace dlog::cli {

[[nodiscard]] std::vector<Command> record_commands();

}  // namespace dlog::cli
