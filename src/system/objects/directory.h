/// An object store that keeps objects as files in a directory.
#pragma once

#include <string>

#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// An object's name is its path relative to `path`. The first write creates the directory.
/// Unfinished objects and the lock file have a "~" in their names, which no object has.
[[nodiscard]] StorePtr open_dir(const port::Ports& ports, std::string path);

}  // namespace dlog::objects
