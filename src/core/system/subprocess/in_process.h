/// Replaces a sandboxed program with a function, for the simulator and unit tests.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "port/ports.h"
#include "subprocess/subprocess.h"

namespace dlog::subprocess {

/// Returns the response, or nothing to simulate a crash.
using Handler = std::function<std::optional<std::string>(ByteView request)>;

/// Each start serves a new copy of `handler`, so state that it captures by value is lost at a
/// restart, as a process's memory is. A response takes `delay`.
[[nodiscard]] Launcher in_process(port::Ports ports, Handler handler, Duration delay = {});

}  // namespace dlog::subprocess
