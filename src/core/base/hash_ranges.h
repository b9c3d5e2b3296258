/// The layout of a topic with partitioning=range: the range of key hashes of each partition, and
/// whether a split or merge has sealed it (docs/formats/hash-ranges.md).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"

namespace dlog {

inline constexpr std::string_view kPartitioningSetting = "partitioning";
inline constexpr std::string_view kHashRangesSetting = "partition.ranges";

/// The number of hashes. A key's hash is its partition in a topic with that many partitions.
inline constexpr std::uint32_t kHashSpace = 1U << 30;
/// The most partitions that a topic can have in its lifetime. Their text fits a Kafka string.
inline constexpr std::int32_t kHashRangesMax = 800;
/// The barrier of a partition that is not sealed, or whose barrier has to be measured again.
inline constexpr Offset kNoBarrier{INT64_MAX};

[[nodiscard]] std::uint32_t range_hash(ByteView key);
/// Joins partition numbers.
[[nodiscard]] std::string partitions_text(std::span<const std::int32_t> partitions,
                                          std::string_view between);

struct HashRange {
    enum class State : std::uint8_t { kOpen, kSealing, kSealed };

    std::uint32_t first = 0;
    std::uint32_t last = 0;  ///< Inclusive.
    State state = State::kOpen;
    /// The offset after the last committed record of a sealed partition, or 0 if it has none left.
    /// Consumers commit no further than that, so it excludes trailing markers and aborted records.
    Offset barrier = kNoBarrier;

    [[nodiscard]] bool is_open() const { return state == State::kOpen; }
    [[nodiscard]] bool is_sealed() const { return state == State::kSealed; }
    [[nodiscard]] bool contains(std::uint32_t hash) const { return first <= hash && hash <= last; }
    [[nodiscard]] bool overlaps(const HashRange& other) const {
        return first <= other.last && other.first <= last;
    }
    /// Returns `FIRST-LAST` in hexadecimal.
    [[nodiscard]] std::string bounds_text() const;
    bool operator==(const HashRange&) const = default;
};

/// The ranges by partition number. Invariants:
/// - Of two partitions that overlap, the one with the lower number is an *ancestor* of the other,
///   and is not open. All records of a key in an ancestor precede those in its descendants.
/// - The descendants of a sealing partition are open but *pending*: they accept no records yet.
/// - The open partitions cover each hash once, and so do the *writable* ones, which are neither
///   sealed nor pending.
class HashRanges {
  public:
    /// An error is a sentence for the user.
    using Checked = std::expected<HashRanges, std::string>;

    /// Accepts untrusted text, and checks the invariants.
    [[nodiscard]] static Checked parse(std::string_view text);
    /// Divides the hashes evenly among `count` partitions, which must be positive.
    [[nodiscard]] static Checked even(std::int32_t count);
    [[nodiscard]] std::string text() const;

    [[nodiscard]] std::int32_t size() const { return static_cast<std::int32_t>(ranges_.size()); }
    [[nodiscard]] bool has(std::int32_t partition) const {
        return partition >= 0 && partition < size();
    }
    [[nodiscard]] const HashRange& at(std::int32_t partition) const;
    /// The partitions that producers write to, in the order of their ranges.
    [[nodiscard]] std::span<const std::int32_t> writable() const { return writable_; }
    /// Returns the writable partition of a key.
    [[nodiscard]] std::int32_t route(ByteView key) const;
    /// True while a split or merge is in progress.
    [[nodiscard]] bool is_changing() const { return !sealing_.empty(); }
    [[nodiscard]] bool is_pending(std::int32_t partition) const;
    /// The number of sealed partitions. Of two layouts of one topic, the later has at least as
    /// many.
    [[nodiscard]] std::int32_t sealed_count() const;
    /// Returns "open", "pending", "sealing" or "sealed".
    [[nodiscard]] std::string_view state_name(std::int32_t partition) const;
    /// Returns the partitions that had this one's hashes directly before it.
    [[nodiscard]] std::vector<std::int32_t> parents_of(std::int32_t partition) const;
    /// Returns, by partition, whether a reader must wait because it has not reached the barrier of
    /// an ancestor. `position` gives its next offset, or kNoBarrier for a partition that it skips.
    [[nodiscard]] std::vector<bool> held(const std::function<Offset(std::int32_t)>& position) const;

    /// Begins to split one open partition in half, or to merge two with adjacent ranges.
    [[nodiscard]] Checked replacing(std::span<const std::int32_t> parents) const;
    /// Seals the partitions in `barriers`, or corrects their barriers. The parents of a merge must
    /// be sealed together.
    [[nodiscard]] Checked sealed_at(
        std::span<const std::pair<std::int32_t, Offset>> barriers) const;
    /// Returns the layout for a mirror or restored topic that is promoted. Its logs may differ from
    /// those of its source, so all barriers are unknown. If its partition count differs from
    /// this layout's, all partitions are sealed in order, except the last, which gets all hashes.
    [[nodiscard]] Checked promoted(std::int32_t partition_count) const;

    bool operator==(const HashRanges&) const = default;

  private:
    HashRanges() = default;
    [[nodiscard]] static Checked of(std::vector<HashRange> ranges);
    /// Sorts `partitions` by range, and returns whether they cover each hash once.
    [[nodiscard]] bool sort_tiles(std::vector<std::int32_t>& partitions) const;

    std::vector<HashRange> ranges_;
    std::vector<std::int32_t> writable_;
    std::vector<std::int32_t> sealing_;
};
using HashRangesPtr = std::shared_ptr<const HashRanges>;

/// Returns null unless `text` is a valid layout.
[[nodiscard]] HashRangesPtr share_hash_ranges(std::string_view text);

}  // namespace dlog
