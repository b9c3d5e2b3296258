/// Starts the sandboxed programs that are installed with the node.
#pragma once

#include "reactor/reactor.h"
#include "subprocess/subprocess.h"

namespace dlog::daemon {

/// The reactor must outlive the result.
[[nodiscard]] subprocess::Launcher subprocess_launcher(reactor::Reactor& reactor);

}  // namespace dlog::daemon
