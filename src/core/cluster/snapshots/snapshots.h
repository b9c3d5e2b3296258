/// The state that one core keeps for snapshots.
#pragma once

#include <cstdint>
#include <vector>

#include "node/part.h"
#include "snapshots/clock_poll.h"

namespace dlog::snapshots {

class Snapshots final : public node::Part {
  public:
    struct Counters {
        std::uint64_t snapshots = 0;
        std::uint64_t pushes = 0;
        std::uint64_t retries = 0;
        std::uint64_t confirmed_reads = 0;
        std::uint64_t unconfirmed_reads = 0;
    };

    explicit Snapshots(node::Core& core) : poll_(core) {}

    [[nodiscard]] std::vector<node::Call> calls() override;
    void measure(node::MetricSums& sums) const override;

    [[nodiscard]] ClockPoll& poll() { return poll_; }
    [[nodiscard]] Counters& counters() { return counters_; }

  private:
    ClockPoll poll_;
    Counters counters_;
};

}  // namespace dlog::snapshots
