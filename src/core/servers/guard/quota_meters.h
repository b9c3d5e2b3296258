/// Tracks by how much this node's clients exceed their quotas.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>

#include "base/time.h"

namespace dlog::guard {

/// Identifies a meter, the rate limiter for one kind of usage by one quota entity, such as a user.
/// Never 0.
using MeterKey = std::uint64_t;

/// Rate limiters (meters) that use virtual scheduling (GCRA, ITU-T I.371). A meter stores the time
/// at which all usage so far would have completed at the allowed rate. Shared by all cores of the
/// node. The number of meters is fixed. A meter whose time has passed carries no state, so its slot
/// can be reused; if there is no such meter, the one with the earliest time is evicted.
class QuotaMeters {
  public:
    /// Usage may run this far ahead of the rate, so that short bursts are not throttled.
    static constexpr Duration kBurst = seconds(1);
    /// A meter's time is at most this far in the future.
    static constexpr Duration kAheadMax = seconds(3600);
    static constexpr std::size_t kMetersMax = std::size_t{1} << 14;

    /// `seed` prevents clients from choosing names whose hashes collide.
    explicit QuotaMeters(std::uint64_t seed);

    /// Returns the meter key for usage `kind` by the entity with the name parts `first` and
    /// `second`.
    [[nodiscard]] MeterKey key_of(std::uint64_t kind, std::string_view first,
                                  std::string_view second) const;

    /// Records usage that takes `cost` at the allowed rate. Returns the throttle time. Usage up to
    /// `burst` is not throttled.
    [[nodiscard]] Duration charge(MeterKey key, Duration cost, Instant now,
                                  Duration burst = kBurst);
    /// Like `charge`, but records nothing if earlier usage already requires a wait. Otherwise the
    /// usage is admitted whole, however large it is.
    [[nodiscard]] Duration admit(MeterKey key, Duration cost, Instant now, Duration burst);
    /// Like `charge`, but records nothing if the usage would be throttled.
    [[nodiscard]] Duration try_charge(MeterKey key, Duration cost, Instant now);

  private:
    static constexpr std::size_t kWays = 8;
    struct Meter {
        MeterKey key = 0;
        Instant paid_at;  // the theoretical arrival time of the next use
    };
    struct Set {
        std::mutex mutex;
        Meter meters[kWays];
    };

    [[nodiscard]] static Meter& place_of(Set& set, MeterKey key, Instant now);
    [[nodiscard]] Set& set_of(MeterKey key) const;

    std::uint64_t seed_;
    std::unique_ptr<Set[]> sets_;
};

/// Returns the time that `amount` takes at `rate` per second.
[[nodiscard]] Duration cost_of(double amount, double rate);

}  // namespace dlog::guard
