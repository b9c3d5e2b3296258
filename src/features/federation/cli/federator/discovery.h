/// Publishes and looks up signed addresses in a DHT, through the program `dlog-dht`.
#pragma once

#include <functional>

#include "federation/cli/federator/driver.h"
#include "port/process.h"

namespace dlog::federator {

/// Starts `dlog-dht` with one stream.
using DhtLauncher = std::function<port::StartResult()>;

/// Restarts the program if it exits. Returns when the driver stops.
[[nodiscard]] Task<void> discover(Driver& driver, DhtLauncher launch);

}  // namespace dlog::federator
