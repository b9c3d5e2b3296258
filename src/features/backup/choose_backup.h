/// Finds the backup that a restore reads.
#pragma once

#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "backup/restore.h"
#include "port/task.h"

namespace dlog::backup {

struct Chosen {
    std::vector<std::string> ids;
    /// The merged topics and partitions of all backups in `ids`.
    Manifest manifest;
    /// Known differences between the requested restore and its result, one sentence each.
    std::vector<std::string> shortfalls = {};
};

[[nodiscard]] port::Task<Result<Chosen>> choose_backup(Destination at,
                                                       const RestoreOptions* options);

[[nodiscard]] std::vector<std::string> topic_names(const Manifest& manifest);

}  // namespace dlog::backup
