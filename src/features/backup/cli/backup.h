/// The commands `dlog backup …`. Each returns the exit code.
#pragma once

#include <span>
#include <string>

namespace dlog::cli {

struct Invocation;

int backup_create(const Invocation& invocation);
int backup_list(const Invocation& invocation);
int backup_verify(const Invocation& invocation);
int backup_restore(const Invocation& invocation);
int backup_prune(const Invocation& invocation);
int backup_status(const Invocation& invocation);

/// Runs as a node's backup process. `words` follow `backupplan::kScheduledBackupArgument`.
int scheduled_backup(std::span<const std::string> words);

}  // namespace dlog::cli
