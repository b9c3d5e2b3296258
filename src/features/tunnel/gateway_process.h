/// Supervises the WireGuard gateway's process.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "node/core.h"
#include "port/process.h"
#include "port/task.h"

namespace dlog::tunnel {

/// Starts the gateway with one stream. It writes status lines to that stream, and exits when the
/// node closes it.
using Launcher = std::function<port::StartResult()>;

/// Belongs to its core.
class GatewayProcess {
  public:
    GatewayProcess(node::Core& core, Launcher launcher)
        : core_(core), launcher_(std::move(launcher)) {}

    /// Keeps a gateway running, with exponential backoff. Returns when the core has begun to stop
    /// and the process has exited.
    port::Task<void> supervise();
    /// Returns Prometheus' text format. The gateway's own counters start at zero in each process.
    [[nodiscard]] std::string metrics_text() const;

  private:
    port::Task<void> run_once();
    port::Task<void> read_status(port::Connection* stream);
    void apply_status(std::string_view line);

    node::Core& core_;
    const Launcher launcher_;
    bool is_ready_ = false;
    std::uint64_t restart_count_ = 0;
    /// The latest reported value of each known metric. The keys have static lifetime.
    std::map<std::string_view, std::uint64_t> metrics_;
};

}  // namespace dlog::tunnel
