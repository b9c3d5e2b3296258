/// Models the CPU time of a simulated core. As in an event loop, events that arrive during a turn's
/// system calls wait for the next turn, and are then handled together.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace dlog::sim {

/// The costs are zero unless a simulation measures throughput.
struct ProcessorCosts {
    Duration call;      ///< per socket or file read, write or sync
    Duration kilobyte;  ///< per 1,000 bytes transferred
};

class Processor {
  public:
    ProcessorCosts costs;

    /// Accounts for a call that transfers `bytes`. Returns its completion time, which is `now` if
    /// calls are free.
    Instant call(Instant now, std::size_t bytes) {
        ++calls_;
        bytes_ += bytes;
        const Duration work{costs.call.ns +
                            costs.kilobyte.ns * static_cast<std::int64_t>(bytes) / 1000};
        if (work.ns == 0) return now;
        free_from_ = std::max(free_from_, now) + work;
        return free_from_;
    }
    /// Returns true if an event may run at `now`, in the turn that began then or in a new one.
    [[nodiscard]] bool take_turn(Instant now) {
        if (now < free_from_ && now != turn_) return false;
        turn_ = now;
        return true;
    }
    /// The earliest start of the next turn.
    [[nodiscard]] Instant free_from() const { return free_from_; }

    [[nodiscard]] std::uint64_t calls() const { return calls_; }
    [[nodiscard]] std::uint64_t bytes() const { return bytes_; }

  private:
    Instant free_from_{0};
    Instant turn_{-1};
    std::uint64_t calls_ = 0;
    std::uint64_t bytes_ = 0;
};

}  // namespace dlog::sim
