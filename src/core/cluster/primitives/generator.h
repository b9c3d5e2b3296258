/// Snowflake ids and unique timestamps. Both divide time into slots, and put the generator's id
/// into each value, so generators need no agreement.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "primitives/error.h"

namespace dlog::primitives {

/// These numbers are sent on the wire.
enum class Series : std::int8_t {
    /// Twitter's layout: 41 bits of milliseconds since `kSnowflakeEpoch`, 10 bits of generator id
    /// and 12 bits of sequence number. There are 4,096 slots per millisecond.
    kSnowflake = 0,
    /// Nanoseconds since 1970, whose low 10 bits are the generator id. A slot lasts 1,024 ns.
    kTimestamp = 1,
};

inline constexpr std::int32_t kGenerators = 1024;
inline constexpr Timestamp kSnowflakeEpoch{1'577'836'800'000};  // 2020-01-01
/// A range of this size delays other requests by 16 ms, or by 67 ms if it has timestamps.
inline constexpr std::int64_t kRangeMax = 65'536;
/// A generator waits for a clock that is at most this far behind its last value.
inline constexpr Duration kClockWaitMax = seconds(10);

struct SnowflakeParts {
    Timestamp time;
    std::int32_t generator = 0;
    std::int32_t sequence = 0;
};
/// `id` must not be negative.
[[nodiscard]] SnowflakeParts parts_of(std::int64_t id);

/// Returns the value that the generator of `first` issues `index` slots later.
[[nodiscard]] std::int64_t value_at(Series series, std::int64_t first, std::int64_t index);

/// Fails with kInvalidRange unless `count` is between 1 and `kRangeMax`.
[[nodiscard]] Result<void> check_count(std::int64_t count);
/// Fails with kClockBehind if `now_ns` is more than `kClockWaitMax` before `due_ns`.
[[nodiscard]] Result<void> check_clock(std::int64_t now_ns, std::int64_t due_ns);

struct Reservation {
    std::int64_t first = 0;
    /// The values may be used once the clock has reached this time, and a restart is certain to
    /// begin at or after it.
    std::int64_t due_ns = 0;
};

/// Reserves the values of one generator. Times are nanoseconds since 1970.
class Generator {
  public:
    /// `id` must be below `kGenerators`.
    Generator(Series series, std::int32_t id);

    /// Skips all values that were due at or before `time_ns`.
    void skip_past(std::int64_t time_ns);
    /// Reserves `count` consecutive slots, none of which is before `now_ns` or at `after_ns`. Fails
    /// without an effect with kInvalidRange, kClockBehind or kOverflow.
    [[nodiscard]] Result<Reservation> reserve(std::int64_t now_ns, std::int64_t count,
                                              std::int64_t after_ns = 0);

  private:
    [[nodiscard]] std::int64_t slot_at(std::int64_t time_ns) const;
    [[nodiscard]] std::int64_t slot_after(std::int64_t time_ns) const;
    [[nodiscard]] std::int64_t due_ns(std::int64_t slot) const;

    Series series_;
    std::int32_t id_;
    std::int64_t next_slot_ = 0;
};

}  // namespace dlog::primitives
