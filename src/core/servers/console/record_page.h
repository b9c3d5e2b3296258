/// Merges the records of several partitions into one page. Performs no I/O.
///
/// Timestamps may be out of order, so a page is bounded by offsets, not by times:
/// 1. Each partition is read from its position in one direction, into a `PagePart`.
/// 2. The page repeatedly takes the nearest record of the part whose nearest record comes first by
///    time. It therefore holds a contiguous range of each partition.
/// 3. The next page starts where each range ends, so no record is skipped or shown twice.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"

namespace dlog::console {

enum class Direction : std::uint8_t { kBackward, kForward };

/// One offset for each partition that is browsed: the boundary between two pages.
using PageCursor = std::vector<Offset>;

[[nodiscard]] std::string cursor_text(const PageCursor& cursor);
[[nodiscard]] std::optional<PageCursor> parse_cursor(std::string_view text);

/// The matching records of one partition that are nearest to its position, without gaps.
class PagePart {
  public:
    /// The part keeps at least one record, whatever its size.
    PagePart(std::int32_t partition, Direction direction, std::size_t count_max,
             std::size_t bytes_max)
        : partition_(partition),
          direction_(direction),
          count_max_(count_max),
          bytes_max_(bytes_max) {}

    /// Accepts records in any order. Returns false once records further away are of no use.
    bool add(const record::Record& record);
    /// All offsets between the position and `boundary` have been read. Drops the records beyond.
    void finish(Offset boundary);

    [[nodiscard]] bool is_full() const { return dropped_ || records_.size() >= count_max_; }
    [[nodiscard]] std::size_t size_bytes() const { return size_bytes_; }

  private:
    friend struct Page;
    struct Entry {
        Timestamp time;
        std::string json;
    };

    /// Sorts offsets and times in the order of reading. It is its own inverse.
    [[nodiscard]] std::int64_t rank(std::int64_t value) const {
        return direction_ == Direction::kForward ? value : ~value;
    }
    /// Returns the boundary just before the record with this rank, in the order of reading.
    [[nodiscard]] Offset boundary_before(std::int64_t ranked) const {
        return Offset{direction_ == Direction::kForward ? ranked : rank(ranked) + 1};
    }

    std::int32_t partition_;
    Direction direction_;
    std::size_t count_max_;
    std::size_t bytes_max_;
    /// Keyed by the rank of the offset.
    std::map<std::int64_t, Entry> records_;
    std::size_t size_bytes_ = 0;
    /// The rank of the nearest record that did not fit.
    std::optional<std::int64_t> dropped_;
    Offset boundary_;
};

struct Page {
    static constexpr std::size_t kBytesMax = 2 << 20;

    /// The parts must be finished, and have the same direction.
    Page(std::vector<PagePart> parts, std::size_t count_max);

    /// JSON objects, oldest first.
    std::vector<std::string> records;
    /// The position of the next page in the same direction.
    PageCursor next;
};

}  // namespace dlog::console
