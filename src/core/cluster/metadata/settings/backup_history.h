/// Stores the history of scheduled backups, which `metadata/backupplan/` encodes. Like former
/// names, it is a setting of a node that does not exist, so no client can describe or alter it.
#pragma once

#include <string>
#include <string_view>

#include "metadata/controller.h"

namespace dlog::metadata {

/// Returns an empty string if there is no history.
[[nodiscard]] std::string_view backup_history(const State& state);

/// Replaces the history. Fails with kInvalidRequest unless it still equals `before`.
struct StoreBackupHistory {
    std::string before;
    std::string after;
};
[[nodiscard]] Decision<Rejection> decide(const State& state, const StoreBackupHistory& request);

}  // namespace dlog::metadata
