/// Runs the column builder's jobs one at a time, within its CPU budget.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>

#include "contract/engine.h"

namespace dlog::runner {

/// Thread-safe.
class BuildJobs {
  public:
    /// `cpu_percent` is from 1 to 100.
    BuildJobs(contract::Engine& engine, std::uint32_t cpu_percent)
        : engine_(engine), cpu_percent_(cpu_percent) {}

    /// See `Engine::build_column_file`.
    [[nodiscard]] std::unique_ptr<contract::TableCopy> run(contract::Log& log,
                                                           std::string_view request,
                                                           const std::atomic<bool>& is_unwanted);

  private:
    using Clock = std::chrono::steady_clock;

    contract::Engine& engine_;
    const std::uint32_t cpu_percent_;
    std::mutex mutex_;
    /// The end of the throttling pause for the CPU time used so far.
    Clock::time_point resume_at_;
};

}  // namespace dlog::runner
