/// Tracks the verified and corrupt ranges of the segment files, and some batch boundaries.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "storage/index.h"
#include "storage/segment.h"

namespace dlog::storage {

/// A file range that was written or CRC-checked is served without another check, until `age` drops
/// it. Owned by the partition's core. Memory grows with the number of disjoint ranges, not with
/// their sizes.
class VerifiedRanges {
  public:
    [[nodiscard]] bool is_verified(Offset segment, std::uint64_t begin, std::uint64_t end) const;
    /// Returns the end of the verified range that contains `begin`, or `begin` if there is none.
    [[nodiscard]] std::uint64_t verified_end(Offset segment, std::uint64_t begin) const;
    void mark_verified(Offset segment, std::uint64_t begin, std::uint64_t end);
    /// Forces the segment to be verified again before it is served. Known corruption is kept.
    void doubt(Offset segment) { ranges_.erase(segment); }
    /// Doubts the segments that had verified ranges at the previous call. Their bytes may since
    /// have left the page cache, and a device can return others than it was given.
    void age();

    /// Returns false if the corruption was already known.
    bool note_corruption(const Corruption& corruption);
    /// Returns the corrupt range that contains `offset`, or null.
    [[nodiscard]] const Corruption* corruption_at(Offset offset) const;
    /// Clears a repaired range. Its new bytes are verified like any others.
    void repaired(const Corruption& corruption) { std::erase(damages_, corruption); }
    /// Returns the last corrupt range of `segment` that ends at or before `offset`, or null.
    [[nodiscard]] const Corruption* corruption_before(Offset segment, Offset offset) const;
    [[nodiscard]] const std::vector<Corruption>& damages() const { return damages_; }

    /// Caches a batch boundary, so that a sequential reader needs no search. Only a few are kept.
    void note_boundary(Offset segment, IndexEntry entry);
    [[nodiscard]] std::optional<IndexEntry> find_boundary(Offset segment, Offset offset) const;

    /// Drops all state of `segment` from `position` on, because it is deleted or will be rewritten.
    void forget(Offset segment, std::uint64_t position);

  private:
    struct Boundary {
        Offset segment = kNoOffset;
        IndexEntry entry;
    };
    static constexpr std::size_t kBoundariesMax = 16;

    /// segment -> begin -> end. Adjacent ranges are merged.
    std::map<Offset, std::map<std::uint64_t, std::uint64_t>> ranges_;
    std::vector<Offset> aged_;         ///< the keys of `ranges_` after the last `age`
    std::vector<Corruption> damages_;  ///< by first offset
    std::vector<Boundary> boundaries_;
    std::size_t next_boundary_ = 0;
};

}  // namespace dlog::storage
