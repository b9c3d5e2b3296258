/// From a hash to the records that have it, for records that only become more.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace dlog::duck {

/// The records with one hash are a chain, the newest first. A record's place is the number of
/// records before it. Only 32 bits of a hash count: the caller compares the values.
class HashChains {
  public:
    /// Ends a chain.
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
    /// The slot with this hash, or the free one where it belongs.
    [[nodiscard]] static std::size_t find(const std::vector<Slot>& slots, std::uint32_t hash);

    std::vector<Slot> slots_ = std::vector<Slot>(16);  ///< a power of two, at most half full
    std::size_t used_ = 0;
    std::vector<std::int32_t> former_;  ///< by place
};

}  // namespace dlog::duck
