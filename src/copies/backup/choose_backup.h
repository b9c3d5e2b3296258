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
    /// Has the topics and partitions of all these backups.
    Manifest manifest;
    /// See `Restored::shortfalls`.
    std::vector<std::string> shortfalls = {};
};

[[nodiscard]] port::Task<Result<Chosen>> choose_backup(Destination at,
                                                       const RestoreOptions* options);

[[nodiscard]] std::vector<std::string> topic_names(const Manifest& manifest);

}  // namespace dlog::backup
