/// Special values of the replica_id request field.
#pragma once

#include <cstdint>

namespace dlog::protocol {

/// Used by tools to read a replica's local log, even if that replica is not the leader.
inline constexpr std::int32_t kDebuggingConsumer = -2;

}  // namespace dlog::protocol
