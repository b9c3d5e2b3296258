/// Objects as files in a folder.
#pragma once

#include <string>

#include "objects/store.h"
#include "port/ports.h"

namespace dlog::objects {

/// An object's name is its path below `path`. The first write makes the folder. Files that are not
/// objects have a "~" in their names: unfinished objects, and one lock.
[[nodiscard]] StorePtr open_folder(const port::Ports& ports, std::string path);

}  // namespace dlog::objects
