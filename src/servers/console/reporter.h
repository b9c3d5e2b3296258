/// A node's share of a look at the cluster: its counters, its partitions and its groups.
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

/// Answers the watchers of all nodes, also on a node that serves no console itself.
class Reporter final : public node::Part {
  public:
    /// `cpu_time` returns that of the whole process. Any core calls it.
    Reporter(node::Core& core, std::function<Duration()> cpu_time)
        : core_(core), cpu_time_(std::move(cpu_time)) {}

    /// Visits all cores. The caller holds `Core::work`.
    [[nodiscard]] port::Task<NodeReport> report();
    [[nodiscard]] std::vector<node::Call> calls() override;

  private:
    node::Core& core_;
    const std::function<Duration()> cpu_time_;
};

}  // namespace dlog::console
