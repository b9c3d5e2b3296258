/// `dlog serve`, which runs a node.
#pragma once

#include "cli/command.h"

namespace dlog::cli {

[[nodiscard]] Command serve_command();

}  // namespace dlog::cli
