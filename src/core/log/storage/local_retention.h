/// The local retention limits of a tiered log (KIP-405). A negative result means no limit.
#pragma once

#include <cstdint>

#include "storage/log_config.h"

namespace dlog::storage {

[[nodiscard]] inline std::int64_t local_retention_ms(const LogConfig& config) {
    const std::int64_t own = config.tier.local_retention_ms;
    return own != -2 ? own : config.deletes_old ? config.retention_ms : -1;
}

[[nodiscard]] inline std::int64_t local_retention_bytes(const LogConfig& config) {
    const std::int64_t own = config.tier.local_retention_bytes;
    return own != -2 ? own : config.deletes_old ? config.retention_bytes : -1;
}

}  // namespace dlog::storage
