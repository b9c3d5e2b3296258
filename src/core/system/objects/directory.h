/// An object store that keeps objects as files in a directory.
#pragma once

#include <string>

#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// An object's name is its path relative to `path`. The first write creates the directory.
/// Unfinished objects, the lock file and the marker file have a "~" in their names, which no object
/// has. For `state_dir`, see `OpenOptions`.
[[nodiscard]] StorePtr open_dir(const port::Ports& ports, std::string path,
                                std::string state_dir = {});

}  // namespace dlog::objects
