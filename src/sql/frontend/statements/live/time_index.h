/// A sparse index from event time, as computed by one query expression, to offsets in a partition.
/// All times are microseconds since 1970.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <vector>

namespace dlog::live {

/// A sentinel earlier than all real times, with headroom for adding or subtracting intervals.
inline constexpr std::int64_t kNoTime = std::numeric_limits<std::int64_t>::min() / 2;
/// A partition that receives no records for this long is idle, and does not hold windows open.
inline constexpr std::int64_t kIdleUs = 5'000'000;

class TimeIndex {
  public:
    /// No record before `offset` is newer than `newest`.
    struct Mark {
        std::int64_t offset = 0;
        std::int64_t newest = kNoTime;

        bool operator==(const Mark&) const = default;
    };

    TimeIndex() = default;
    /// Rebuilds the index from the two entries (marks) that are persisted across restarts.
    TimeIndex(Mark used, Mark last);

    /// Adds the records up to `block.offset`, of which the newest has the time `block.newest`.
    void add(Mark block);
    /// Like `add`, for records from the offset `first` on. Those of a transaction that has
    /// committed late lie before records that were added earlier.
    void add_from(std::int64_t first, Mark block);
    /// Returns an offset before which all records are older than `time`.
    [[nodiscard]] std::int64_t first_offset(std::int64_t time);

    /// The index entry that `first_offset` found last. The next call is unlikely to need an earlier
    /// one.
    [[nodiscard]] Mark used() const { return used_; }
    [[nodiscard]] Mark last() const { return marks_.back(); }

    /// The wall-clock time when the partition last had records to read, or when it was first seen.
    std::int64_t active_at = kNoTime;

  private:
    /// Sorted by both `offset` and `newest`. The first element is `Mark()`.
    std::vector<Mark> marks_ = {Mark()};
    Mark used_;
};

/// Returns the watermark: the newest time of the slowest non-idle partition, or of the fastest if
/// all are idle. It is capped at `now`, so a future timestamp cannot close a window early. Returns
/// kNoTime while any non-idle partition has had no timestamped record.
[[nodiscard]] std::int64_t watermark_of(std::span<const TimeIndex> partitions, std::int64_t now);

/// Closes the last windows of an input that has stopped. A window still does not close before its
/// end by the wall clock, since records that arrive in time must not become late.
struct IdleTimeout {
    /// The wall-clock time from which the input counts as stopped.
    std::int64_t expires_at = 0;
    /// The event time of the newest record, or kNoTime.
    std::int64_t newest = kNoTime;
    /// The windows, as in `duck::Window`, and their grace period.
    std::int64_t slide_us = 1;
    std::int64_t size_us = 0;
    std::int64_t grace_us = 0;

    /// Returns the watermark that the timeout allows, or kNoTime.
    [[nodiscard]] std::int64_t watermark(std::int64_t now) const;
    /// Returns the wall-clock time at which it closes the next window after `closed`, if any.
    [[nodiscard]] std::optional<std::int64_t> due_at(std::int64_t closed) const;
};

/// Returns the end of the last window that contains `time`.
[[nodiscard]] std::int64_t last_window_end(std::int64_t time, std::int64_t slide_us,
                                           std::int64_t size_us);
/// Returns the first end of a window that is after `time`.
[[nodiscard]] std::int64_t next_window_end(std::int64_t time, std::int64_t slide_us,
                                           std::int64_t size_us);

}  // namespace dlog::live
