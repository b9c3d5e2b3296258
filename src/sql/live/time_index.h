/// The times of a partition's records, as one expression of a query gives them. All times are
/// microseconds since 1970.
#pragma once

#include <cstdint>
#include <limits>
#include <span>
#include <vector>

namespace dlog::live {

/// Before all times. Intervals may be added to it and taken from it.
inline constexpr std::int64_t kNoTime = std::numeric_limits<std::int64_t>::min() / 2;
/// A partition that gets no record for so long keeps no window open.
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
    /// Makes it anew from the two marks that outlast a process.
    TimeIndex(Mark used, Mark last);

    /// Adds the records up to `block.offset`, of which the newest has the time `block.newest`.
    void add(Mark block);
    /// Returns an offset before which all records are older than `time`.
    [[nodiscard]] std::int64_t first_offset(std::int64_t time);

    /// The mark that `first_offset` has found last. The next call most likely needs no earlier one.
    [[nodiscard]] Mark used() const { return used_; }
    [[nodiscard]] Mark last() const { return marks_.back(); }

    /// The wall clock's time when the partition last had records to read, or when it was first
    /// seen.
    std::int64_t active_at = kNoTime;

  private:
    /// Both members grow from one to the next. The first is `Mark()`.
    std::vector<Mark> marks_ = {Mark()};
    Mark used_;
};

/// The watermark: the newest time of the slowest partition that is not idle, or of the fastest if
/// all are. It is never later than `now`, so a record from the future closes no window early.
/// Returns kNoTime while one that is not idle has had no record with a time.
[[nodiscard]] std::int64_t watermark_of(std::span<const TimeIndex> partitions, std::int64_t now);

}  // namespace dlog::live
