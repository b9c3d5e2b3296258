/// A node-wide rate limiter, in bytes per second.
#pragma once

#include <cstdint>
#include <mutex>

#include "base/time.h"

namespace dlog::partition {

/// Thread-safe: the cores share it through a briefly held mutex.
class ByteRate {
  public:
    /// Rates above this are unlimited.
    static constexpr double kMax = 1e12;

    explicit ByteRate(double bytes_per_second = 2 * kMax) : bytes_per_second_(bytes_per_second) {}

    void set(double bytes_per_second);
    /// Charges `size_bytes` and returns the time until which the caller must wait. Idle time earns
    /// no burst credit.
    [[nodiscard]] Instant spend(Instant now, std::uint64_t size_bytes);

  private:
    std::mutex mutex_;
    double bytes_per_second_;
    Instant paid_at_{0};
};

}  // namespace dlog::partition
