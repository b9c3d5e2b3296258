/// The latest timestamp that the SQL sessions of a node may depend on.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/hybrid_time.h"
#include "base/ids.h"

namespace dlog::supervisor {

/// A commit is stamped above `latest`, so no snapshot has it without everything that its session
/// has read or written before. The node tracks this itself, because an engine must not be able to
/// raise a clock. Thread-safe: each core writes only its own cache line.
class ObservedTimes {
  public:
    explicit ObservedTimes(std::size_t core_count) : cores_(core_count) {}

    /// Call it on `core`, before an engine can learn of a snapshot or a write at `time`.
    void observe(CoreId core, HybridTime time) {
        std::atomic<std::int64_t>& latest = cores_[core.value].latest;
        if (time.value <= latest.load(std::memory_order_relaxed)) return;
        latest.store(time.value, std::memory_order_release);
    }

    [[nodiscard]] HybridTime latest() const {
        std::int64_t latest = 0;
        for (const Slot& slot : cores_) {
            latest = std::max(latest, slot.latest.load(std::memory_order_acquire));
        }
        return HybridTime(latest);
    }

  private:
    struct alignas(64) Slot {
        std::atomic<std::int64_t> latest = 0;
    };

    std::vector<Slot> cores_;
};

}  // namespace dlog::supervisor
