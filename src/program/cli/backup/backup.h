/// The commands `dlog backup …`. Each returns the exit code.
#pragma once

namespace dlog::cli {

struct Invocation;

int backup_create(const Invocation& invocation);
int backup_list(const Invocation& invocation);
int backup_verify(const Invocation& invocation);
int backup_restore(const Invocation& invocation);
int backup_prune(const Invocation& invocation);

}  // namespace dlog::cli
