/// An in-memory connection between two components on the same core.
#pragma once

#include <string>

#include "port/disk.h"
#include "port/net.h"
#include "port/spawn.h"

namespace dlog::port {

/// Both ends belong to the core that created them and cannot move to another.
struct Pipe {
    ConnectionPtr client;
    ConnectionPtr server;
};

/// Both ends report `peer` as the peer address. File ranges are read from `disk`. A writer waits
/// once a megabyte is buffered for the other end.
[[nodiscard]] Pipe make_pipe(Disk& disk, Spawn& spawn, std::string peer);

}  // namespace dlog::port
