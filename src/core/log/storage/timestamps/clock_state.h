/// The decisions of a core's hybrid logical clock, and its durable state. Format:
/// docs/formats/commit-index.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/hybrid_time.h"
#include "base/time.h"
#include "storage/error.h"

namespace dlog::storage {

/// Bounds the timestamps of the batches that are in a core's segment files but not in a checkpoint.
/// The ceiling also bounds every other timestamp that the core has relied on.
struct ClockWindow {
    HybridTime floor = kHybridTimeMax;
    HybridTime ceiling;
    bool operator==(const ClockWindow&) const = default;
};

/// The contents of one slot of a clock file.
struct ClockState {
    static constexpr std::size_t kCrashesMax = 16;

    std::uint64_t sequence = 0;  ///< The slot with the higher number is current.
    ClockWindow window;
    /// The windows of earlier processes that did not checkpoint everything; disjoint and ascending.
    /// A partition may have been offline since then.
    std::vector<ClockWindow> crashes = {};

    /// Adds the state that a core of the previous process left.
    void inherit(const ClockState& previous);
    /// Returns a lower bound for the batches that an earlier process wrote after a checkpoint whose
    /// last batch has at least the timestamp `after`.
    [[nodiscard]] HybridTime floor_after(HybridTime after) const;
    bool operator==(const ClockState&) const = default;
};

inline constexpr std::string_view kClockFilePrefix = "core-";
inline constexpr std::string_view kClockFileSuffix = ".clock";
/// A clock file has two slots in different pages, so a torn write leaves the other one intact.
inline constexpr std::size_t kClockSlotBytes = 4096;

[[nodiscard]] Buffer encode_clock_slot(const ClockState& state);
/// Returns the current slot, or the initial state if a crash interrupted the file's first write.
[[nodiscard]] Result<ClockState> decode_clock_file(ByteView file);

/// Returns the offset from the monotonic clock to the cluster's time: the lower median of the
/// nodes' wall clocks, each given as such an offset. A minority of wrong clocks has no effect, and
/// of two clocks the one that is ahead has none.
[[nodiscard]] Duration median_clock_offset(std::vector<Duration> offsets);

/// Ignores a wall clock that has jumped implausibly far ahead, because timestamps could never come
/// back. Time then continues at the pace of the monotonic clock.
class ClockJumpFilter {
  public:
    /// The monotonic clock stops while a machine is suspended, so shorter jumps are legitimate.
    static constexpr Duration kJumpMax = seconds(30LL * 86'400);
    /// The limit relative to the stored ceiling, until the wall clock has been followed once.
    static constexpr Duration kDowntimeMax = seconds(5LL * 365 * 86'400);

    ClockJumpFilter() = default;
    /// `stored` is the ceiling that the previous process left, or 0.
    ClockJumpFilter(Instant now, HybridTime stored)
        : accepted_{stored.value - now.ns}, highest_(accepted_) {}

    /// Takes and returns an offset from the monotonic clock. `clock` is the hybrid clock's time.
    [[nodiscard]] Duration filter(Instant now, Duration offset, HybridTime clock);

  private:
    Duration accepted_;
    Duration highest_;
    bool has_followed_ = false;
};

}  // namespace dlog::storage
