/// The commands of verified topics.
#pragma once

#include "cli/command.h"

namespace dlog::proofs {

[[nodiscard]] cli::CommandSet commands();

}  // namespace dlog::proofs
