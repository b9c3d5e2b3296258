/// The command line with which a node starts its SQL engine process.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "contract/engine.h"

namespace dlog::ipc {

/// The most statements per engine that may wait for locks or slow responses. Each holds a thread.
inline constexpr std::size_t kWaitingStatementsMax = 128;

struct StartOptions {
    contract::Options engine;
    /// The limit on writable memory for the whole process.
    std::size_t process_bytes = std::size_t{2} << 30;
    /// The CPU budget for building column files (Parquet copies of topics), as a percentage of one
    /// core (1 to 100).
    std::uint32_t columns_cpu_percent = 5;
    /// The maximum number of concurrent statements. Others are queued.
    std::uint32_t statements_max = 16;
    /// Each node core has two streams, one for sessions and one for log requests, starting at
    /// descriptor 3. They are followed by one handoff socket per core, the node-written shared
    /// memory and the engine-written shared memory (wire/ipc/shm/layout.h).
    std::uint32_t core_count = 1;
    /// The size of the data keys on standard input, or 0 if files are not encrypted.
    std::size_t key_bytes = 0;
};

[[nodiscard]] std::vector<std::string> to_arguments(const StartOptions& options);
/// Rejects a node of another `kFormatVersion`. Omitted options keep their defaults. The error is a
/// human-readable message.
[[nodiscard]] std::expected<StartOptions, std::string> parse_arguments(
    std::span<const char* const> arguments);

}  // namespace dlog::ipc
