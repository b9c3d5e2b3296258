/// An append-only hash table from a hash to the records that have it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace dlog::duck {

/// Records with the same hash form a chain, newest first. A record's position is the number of
/// records added before it. Only 32 bits of the hash are used, so the caller must compare values.
class HashChains {
  public:
    /// Marks the end of a chain.
    static constexpr std::int32_t kNone = -1;

    /// Adds the next record. If it throws, nothing has changed.
    void add(std::uint64_t hash);
    /// Adds a record that is in no chain.
    void skip() { former_.push_back(kNone); }

    [[nodiscard]] std::int32_t size() const { return static_cast<std::int32_t>(former_.size()); }
    [[nodiscard]] std::int32_t newest(std::uint64_t hash) const;
    [[nodiscard]] std::int32_t former(std::int32_t place) const {
        return former_[static_cast<std::size_t>(place)];
    }

  private:
    struct Slot {
        std::uint32_t hash = 0;
        std::int32_t newest = kNone;
    };
    /// Returns the slot with this hash, or the free slot where it belongs.
    [[nodiscard]] static std::size_t find(const std::vector<Slot>& slots, std::uint32_t hash);

    std::vector<Slot> slots_ = std::vector<Slot>(16);  ///< a power of two, at most half full
    std::size_t used_ = 0;
    std::vector<std::int32_t> former_;  ///< the next older record of each chain, by position
};

}  // namespace dlog::duck
