/// Gathers the cluster's wait-for graph, and ends the waits of this node that are on its cycles.
/// `contract/locking/deadlocks.h` has the algorithm.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time.h"
#include "contract/error.h"
#include "contract/locking/deadlocks.h"
#include "lockmanager/items.h"
#include "node/core.h"
#include "node/metric_sums.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::lockmanager {

/// Belongs to its core, and knows the waits on that core. The first core's instance runs the
/// searches, each for all of the node's waits, and only while one of them is overdue.
class DeadlockDetector {
  public:
    /// As PostgreSQL's `deadlock_timeout`.
    static constexpr Duration kOverdue = seconds(1);

    /// Registers one wait for as long as it exists.
    class Watch {
      public:
        /// `on_resolution` is called after `is_victim` or `goes_ahead` became true.
        Watch(
            DeadlockDetector& detector, const locking::Wait& wait,
            std::function<void()> on_resolution = [] {});
        Watch(const Watch&) = delete;
        Watch& operator=(const Watch&) = delete;
        ~Watch();

        /// Starts a search if the wait is overdue. Call it at least once a second.
        void poll();
        [[nodiscard]] bool is_victim() const { return !cycle_.empty(); }
        [[nodiscard]] bool goes_ahead() const { return goes_ahead_; }
        /// Returns the victim's error. `awaited` names the lock, as in "an advisory lock".
        [[nodiscard]] contract::Error abort(const std::string& awaited);

      private:
        friend class DeadlockDetector;
        DeadlockDetector& detector_;
        const locking::Wait wait_;
        const std::function<void()> on_resolution_;
        Instant next_search_;
        std::vector<locking::Process> cycle_;
        bool goes_ahead_ = false;
    };

    explicit DeadlockDetector(node::Core& core) : core_(core) {}

    /// Returns this node's part of the graph.
    [[nodiscard]] port::Task<WaitReport> report();
    void measure(node::MetricSums& sums) const;

  private:
    [[nodiscard]] port::Task<void> request_search();
    void resolve(const std::vector<locking::Resolution>& resolutions);

    // These run on the first core.
    [[nodiscard]] port::Task<void> search();
    [[nodiscard]] port::Task<locking::WaitGraph> gather();
    [[nodiscard]] port::Task<void> fetch_report(NodeId node, std::vector<WaitReport>* reports,
                                                port::Gate::Hold hold);

    node::Core& core_;
    std::map<std::pair<locking::Process, locking::Sequence>, Watch*> watches_;
    std::uint64_t wait_count_ = 0;
    std::uint64_t victim_count_ = 0;
    Instant next_search_;  ///< kNever during a search
};

}  // namespace dlog::lockmanager
