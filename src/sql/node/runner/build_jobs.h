/// Runs the column builder's jobs one at a time, within its CPU budget.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>
#include <utility>

#include "contract/engine.h"
#include "runner/throttle.h"

namespace dlog::runner {

/// Thread-safe.
class BuildJobs {
  public:
    /// `cpu_percent` is from 1 to 100.
    BuildJobs(contract::Engine& engine, std::uint32_t cpu_percent, Throttle::ReadTimes read_times)
        : engine_(engine), read_times_(std::move(read_times)), throttle_(cpu_percent) {}

    /// See `Engine::build_column_file`.
    [[nodiscard]] std::unique_ptr<contract::TableCopy> run(contract::Log& log,
                                                           std::string_view request,
                                                           const std::atomic<bool>& is_unwanted);

  private:
    contract::Engine& engine_;
    const Throttle::ReadTimes read_times_;
    std::mutex mutex_;
    Throttle throttle_;
};

}  // namespace dlog::runner
