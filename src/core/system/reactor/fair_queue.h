/// Schedules the connections of one core fairly.
#pragma once

#include <coroutine>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace dlog::reactor {

/// Start-time fair queuing (Goyal, Vin, Cheng 1996). Waiting connections are ordered by their usage
/// so far, in a virtual time that follows the last one scheduled. A mostly idle connection
/// therefore runs before any number of busy ones, and the busy ones share the core evenly. Idle
/// time earns credit, up to a limit. Owned by one core.
class FairQueue {
  public:
    /// The usage of one connection, in steps. A system call with little data costs one step.
    class Share {
      public:
        void use(std::uint64_t cost) {
            used_until_ += cost;
            since_let_through_ += cost;
        }
        /// Returns true if the connection has used up its quantum and must queue again.
        [[nodiscard]] bool must_wait() const { return since_let_through_ >= kQuantum; }

      private:
        friend class FairQueue;
        std::uint64_t used_until_ = 0;
        std::uint64_t since_let_through_ = 0;
    };

    /// The number of steps that a connection may run before it must queue again.
    static constexpr std::uint64_t kQuantum = 4;
    /// The maximum credit of an idle connection, enough for a few dozen requests.
    static constexpr std::uint64_t kCreditMax = 64;

    /// `share` must outlive the wait.
    void wait(Share& share, std::coroutine_handle<> handle);
    /// Dequeues the next coroutine to resume. The queue must not be empty.
    [[nodiscard]] std::coroutine_handle<> next();
    [[nodiscard]] bool is_empty() const { return heap_.empty(); }
    void clear() { heap_.clear(); }

  private:
    struct Place {
        std::uint64_t start = 0;
        std::uint64_t sequence = 0;  // breaks ties in FIFO order
        Share* share = nullptr;
        std::coroutine_handle<> handle;
        [[nodiscard]] bool operator<(const Place& other) const {
            return start != other.start ? start > other.start : sequence > other.sequence;
        }
    };

    std::vector<Place> heap_;
    std::uint64_t now_ = 0;
    std::uint64_t next_sequence_ = 0;
};

}  // namespace dlog::reactor
