/// The commands of automatic failover, and its hook.
#pragma once

#include <string>

#include "client/error.h"
#include "port/ports.h"
#include "port/task.h"

namespace dlog::cli {

struct Invocation;

[[nodiscard]] int mirror_arm(const Invocation& invocation);
[[nodiscard]] int mirror_disarm(const Invocation& invocation);
[[nodiscard]] int mirror_guard(const Invocation& invocation);

/// Runs the command of --on-failover with /bin/sh. Fails unless it exits with 0 within a minute.
[[nodiscard]] port::Task<client::Result<void>> run_failover_hook(const port::Ports* ports,
                                                                 std::string command);

}  // namespace dlog::cli
