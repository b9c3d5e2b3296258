/// Shared memory in which a core publishes partition end offsets to its SQL engine.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::shm {

/// The committed offset range of one partition.
struct Range {
    TopicId topic;
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::int64_t record_count = -1;  ///< -1 if unknown without a scan
    std::int64_t compacted_end = 0;
    std::int32_t epoch = 0;  ///< leader epoch of the last record
    /// The last stable offset, `end`, is below the high watermark. The range is then no cut.
    bool has_open_transaction = false;
    std::int16_t partition = 0;
    /// Leader lease expiry (CLOCK_MONOTONIC). After it, another node may lead the partition.
    Instant until;

    bool operator==(const Range&) const = default;
};

/// Written by the owning core and read by any thread of another process. Neither side blocks.
class Page {
  public:
    static constexpr std::size_t kPlaces = 1024;
    /// Hashes a partition to its table entry. Colliding partitions overwrite each other.
    [[nodiscard]] static std::size_t place_of(TopicId topic, std::int32_t partition);

    /// See `node::MetadataSnapshot::version`.
    void set_topics_version(std::int64_t version) { topics_version_ = version; }
    [[nodiscard]] std::int64_t topics_version() const { return topics_version_; }

    /// See `contract::follow_cluster_time`. Only the first core publishes it.
    void set_clock_offset(Duration offset) { clock_offset_ns_ = offset.ns; }
    [[nodiscard]] const std::atomic<std::int64_t>& clock_offset_ns() const {
        return clock_offset_ns_;
    }

    void write(const Range& range);
    /// Returns nullopt if the range is absent, is being written, or has expired.
    [[nodiscard]] std::optional<Range> read(TopicId topic, std::int32_t partition,
                                            Instant now) const;

  private:
    /// One partition's entry, protected by a sequence lock (Lameter, "Effective Synchronization on
    /// Linux/NUMA Systems", 2005).
    struct Place {
        std::atomic<std::uint64_t> sequence = 0;  ///< odd during a write
        std::array<std::atomic<std::uint64_t>, 8> words = {};
    };
    static_assert(std::atomic<std::uint64_t>::is_always_lock_free, "another process reads it");

    std::array<Place, kPlaces> places_ = {};
    std::atomic<std::int64_t> topics_version_ = 0;
    std::atomic<std::int64_t> clock_offset_ns_ = 0;
    /// Aligns the next core's memory to a cache line.
    [[maybe_unused]] std::array<std::uint64_t, 6> padding_ = {};
};
static_assert(sizeof(Page) % 64 == 0);

}  // namespace dlog::shm
