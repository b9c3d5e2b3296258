/// Identifies the termination of an engine after `dlog forget`, which no statement has caused.
#pragma once

#include <string_view>

#include "base/sqlstate.h"
#include "wire/error.h"

namespace dlog::supervisor {

inline constexpr std::string_view kErasureReason = "encrypted values that it read were erased";

/// Whether the error ended a session for that reason. A new session gets a new engine.
[[nodiscard]] inline bool is_erasure_restart(const wire::Error& error) {
    return error.sqlstate == sqlstate::kCrashShutdown && error.detail.contains(kErasureReason);
}

}  // namespace dlog::supervisor
