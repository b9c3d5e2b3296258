/// `dlog encryption`: lists and rotates the data keys of a data directory, a tier or backups.
#pragma once

#include <vector>

#include "cli/administration/stores/destination.h"
#include "cli/command.h"
#include "port/task.h"

namespace dlog::cli {

[[nodiscard]] std::vector<Command> encryption_commands();

/// Fails if the keys of this location must not be rotated.
using RotationCheck = port::Task<stored::Result<void>> (*)(stored::Destination);

/// Runs `encryption status` or `encryption rotate`. `check` may be null, and runs first.
[[nodiscard]] int run_encryption(const Invocation& invocation, RotationCheck check);

}  // namespace dlog::cli
