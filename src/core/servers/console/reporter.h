/// Reports one node's part of a cluster snapshot: its counters, partitions and consumer groups.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "base/time.h"
#include "console/messages/look_calls.h"
#include "node/core.h"
#include "node/part.h"
#include "port/task.h"

namespace dlog::console {

/// Handles snapshot RPCs from all nodes, even if this node serves no console.
class Reporter final : public node::Part {
  public:
    /// `cpu_time` returns the whole process's CPU time, and may be called on any core.
    Reporter(node::Core& core, std::function<Duration()> cpu_time)
        : core_(core), cpu_time_(std::move(cpu_time)) {}

    /// Collects data from all cores. The caller must hold `Core::work`.
    [[nodiscard]] port::Task<NodeReport> report();
    [[nodiscard]] std::vector<node::Call> calls() override;

  private:
    node::Core& core_;
    const std::function<Duration()> cpu_time_;
};

}  // namespace dlog::console
