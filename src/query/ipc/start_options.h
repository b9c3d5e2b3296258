/// The command line by which a node starts the process of its SQL engine.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <span>
#include <string>
#include <vector>

#include "contract/engine.h"

namespace dlog::ipc {

/// The statements of an engine that may wait for advisory locks at a time. Each keeps a thread.
inline constexpr std::size_t kWaitingStatementsMost = 64;

struct StartOptions {
    contract::Options engine;
    /// The memory that the whole process may write to.
    std::size_t process_bytes = std::size_t{2} << 30;
    /// The share of one core that making column files may take, from 1 to 100.
    std::uint32_t columns_cpu_percent = 5;
    /// Statements that run at a time; others wait for their turn.
    std::uint32_t statements_max = 16;
    /// Each core of the node has two streams, for sessions and for what they ask the log. They are
    /// the descriptors from 3 on. A socket for each core's connections follows, then the node's
    /// memory and the engine's notes (ipc/shm/layout.h).
    std::uint32_t core_count = 1;
};

[[nodiscard]] std::vector<std::string> to_arguments(const StartOptions& options);
/// Without an argument, an option has its default. The error says what is wrong, in words.
[[nodiscard]] std::expected<StartOptions, std::string> parse_arguments(
    std::span<const char* const> arguments);

}  // namespace dlog::ipc
