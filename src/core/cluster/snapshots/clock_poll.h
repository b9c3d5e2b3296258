/// Takes snapshots: the greatest clock of all cores of all reachable nodes.
///
/// A replica raises its clock before it acknowledges a write. So the result is at or after every
/// write that was acknowledged before the poll, if a replica that stored it responded (coverage.h).
#pragma once

#include <cstdint>
#include <optional>

#include "base/buffer.h"
#include "port/sync.h"
#include "port/task.h"
#include "snapshots/snapshot.h"

namespace dlog::node {
struct Core;
}

namespace dlog::snapshots {

/// Owned by one core, which has one poll in flight at most. Requests that arrive meanwhile share
/// the next, so the rate of polls does not grow with the number of clients.
class ClockPoll {
  public:
    explicit ClockPoll(node::Core& core) : core_(core) {}
    ClockPoll(const ClockPoll&) = delete;
    ClockPoll& operator=(const ClockPoll&) = delete;

    /// Returns the result of a poll that began after the call, and raises this core's clock to it.
    /// The clock must be enabled. For `wants_current_time`, see `CutsRequest`.
    [[nodiscard]] port::Task<Snapshot> take(bool wants_current_time);
    /// The number of completed polls.
    [[nodiscard]] std::uint64_t count() const { return finished_; }

  private:
    [[nodiscard]] port::Task<Snapshot> poll(bool wants_current_time);

    node::Core& core_;
    std::uint64_t started_ = 0;
    std::uint64_t finished_ = 0;
    bool next_wants_current_time_ = false;
    Snapshot latest_;
    port::Notifier polled_;
};

/// Raises the clocks of all reachable nodes, so that every later write is stamped above `time`,
/// which must come from a node's clock.
[[nodiscard]] port::Task<void> raise_clocks(node::Core* home, HybridTime time);

/// The RPC handler for a poll. Returns nullopt to reject the request.
[[nodiscard]] port::Task<std::optional<Buffer>> serve_clock_call(node::Core& core, Buffer request);

}  // namespace dlog::snapshots
