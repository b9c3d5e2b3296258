/// Node-wide limits for compaction: offset map memory and I/O rate.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>

#include "partition/byte_rate.h"

namespace dlog::partition {

/// Thread-safe: the cores share it through a briefly held mutex. A core may take what the others do
/// not use, so one busy core can get most of the budget.
class CleanerBudget {
  public:
    CleanerBudget(std::size_t map_bytes, double bytes_per_second, std::uint32_t core_count);

    /// A memory reservation for one compaction pass over a partition. It must not outlive the
    /// budget.
    class Memory {
      public:
        Memory(CleanerBudget& budget, std::size_t size_bytes)
            : budget_(budget), size_bytes_(size_bytes) {}
        Memory(const Memory&) = delete;
        Memory& operator=(const Memory&) = delete;
        ~Memory() { budget_.give_back(size_bytes_); }
        [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }

      private:
        CleanerBudget& budget_;
        std::size_t size_bytes_;
    };
    /// Reserves up to `wanted_bytes`, but leaves a quarter of an even share for each idle core, so
    /// that no core waits for another's memory.
    [[nodiscard]] Memory take(std::size_t wanted_bytes);

    [[nodiscard]] ByteRate& rate() { return rate_; }

  private:
    void give_back(std::size_t size_bytes);

    ByteRate rate_;
    const std::uint32_t core_count_;
    const std::size_t reserve_bytes_;  ///< for each core that is not compacting
    std::mutex mutex_;
    std::size_t free_bytes_;
    std::uint32_t rounds_ = 0;
};

}  // namespace dlog::partition
