/// Shared memory in which a core shows its SQL engine where partitions end.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/ids.h"
#include "base/time.h"

namespace dlog::shm {

/// The committed records of one partition.
struct Range {
    TopicId topic;
    std::int64_t first = 0;
    std::int64_t end = 0;
    std::int64_t record_count = -1;  ///< -1 if only reading them can tell
    std::int32_t epoch = 0;          ///< of the last record
    bool has_transactions = false;
    std::int16_t partition = 0;
    /// From then on another node may lead the partition. By CLOCK_MONOTONIC.
    Instant until;

    bool operator==(const Range&) const = default;
};

/// Its core writes, and any thread of another process reads. Neither waits for the other.
class Page {
  public:
    static constexpr std::size_t kPlaces = 1024;
    /// A partition has one place, which others may take from it.
    [[nodiscard]] static std::size_t place_of(TopicId topic, std::int32_t partition);

    /// As `node::View::version`.
    void set_topics_version(std::int64_t version) { topics_version_ = version; }
    [[nodiscard]] std::int64_t topics_version() const { return topics_version_; }

    void write(const Range& range);
    /// Returns nothing if the range is not there, is being written, or counts no more.
    [[nodiscard]] std::optional<Range> read(TopicId topic, std::int32_t partition,
                                            Instant now) const;

  private:
    /// A sequence lock (Lameter, "Effective Synchronization on Linux/NUMA Systems", 2005).
    struct Place {
        std::atomic<std::uint64_t> sequence = 0;  ///< odd during a write
        std::array<std::atomic<std::uint64_t>, 7> words = {};
    };
    static_assert(std::atomic<std::uint64_t>::is_always_lock_free, "another process reads it");

    std::array<Place, kPlaces> places_ = {};
    std::atomic<std::int64_t> topics_version_ = 0;
    /// The next core's memory begins at a line of the processor's cache.
    [[maybe_unused]] std::array<std::uint64_t, 7> padding_ = {};
};
static_assert(sizeof(Page) % 64 == 0);

}  // namespace dlog::shm
