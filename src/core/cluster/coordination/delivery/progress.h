/// The durable delivery state of one share group in one partition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace dlog::delivery {

/// The limit on unfinished offsets, whatever share.partition.max.record.locks is. A fetch may
/// exceed that setting to acquire a whole batch, but not this limit.
inline constexpr std::int64_t kUnfinishedMax = 10'000;

/// The numbers are stored.
enum class RecordState : std::int8_t {
    kAvailable = 0,
    kAcquired = 1,
    kRejected = 2,   ///< A consumer rejected the record, which awaits the dead-letter topic.
    kExhausted = 3,  ///< The record reached the delivery limit, and awaits the dead-letter topic.
};

/// Consecutive offsets, including `last`, that have the same state and delivery count.
struct RecordRange {
    std::int64_t first = 0;
    std::int64_t last = 0;
    std::int16_t delivery_count = 0;
    RecordState state = RecordState::kAvailable;

    [[nodiscard]] std::int64_t count() const { return last - first + 1; }
    bool operator==(const RecordRange&) const = default;
};

struct Progress {
    /// The first offset that was never acquired.
    std::int64_t next_offset = 0;
    /// The leader epoch of the record before `next_offset`. It reveals a truncated log (KIP-320).
    LeaderEpoch leader_epoch = kNoEpoch;
    /// Ascending, disjoint and below `next_offset`.
    std::vector<RecordRange> unfinished = {};

    /// Kafka's share-partition start offset: all earlier records are finished.
    [[nodiscard]] std::int64_t start_offset() const {
        return unfinished.empty() ? next_offset : unfinished.front().first;
    }
    /// Returns the number of offsets before `end_offset` that are not finished (KIP-1226).
    [[nodiscard]] std::int64_t lag(std::int64_t end_offset) const;
    bool operator==(const Progress&) const = default;
};

[[nodiscard]] std::string encode_progress(const Progress& progress);
/// Empty `bytes` mean that nothing from `start_offset` on was delivered. Returns nullopt if they
/// are malformed, or belong to another start offset.
[[nodiscard]] std::optional<Progress> decode_progress(std::int64_t start_offset,
                                                      std::string_view bytes);

}  // namespace dlog::delivery
