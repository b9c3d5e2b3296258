/// Starts `dlog-objects` for the node and for the command line.
#pragma once

#include "objects/cloud_process.h"
#include "port/ports.h"

namespace dlog::daemon {

/// `ports` are those of a reactor's core 0. Usage:
///   objects::CloudProcess clouds(ports, cloud_launcher(ports));
///   auto store = co_await objects::open_store(ports, url, environment, {.clouds = &clouds});
///   ...
///   co_await clouds.stop();
[[nodiscard]] objects::CloudProcess::Launcher cloud_launcher(const port::Ports& ports);

}  // namespace dlog::daemon
