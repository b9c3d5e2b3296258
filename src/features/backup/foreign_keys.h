/// Checks and repairs the foreign keys between restored tables and the cluster's other tables. A
/// foreign key is recorded in the settings of both tables, and a restore writes only its own.
#pragma once

#include <string>
#include <vector>

#include "backup/destination.h"
#include "backup/error.h"
#include "backup/manifest.h"
#include "client/cluster.h"
#include "port/task.h"

namespace dlog::backup {

struct RestoredTable {
    const transfer::TopicDefinition* saved = nullptr;
    /// The name in the cluster, which differs from the saved one after `--as`.
    std::string name;
};

/// Returns one sentence for each foreign key that does not hold. It runs SQL as the caller, so the
/// tables must accept writes.
[[nodiscard]] port::Task<Result<std::vector<std::string>>> restore_foreign_keys(
    Destination at, client::Cluster& cluster, const Manifest* manifest,
    std::vector<RestoredTable> tables);

}  // namespace dlog::backup
