/// Relates a row store to the log's compaction: which history it must keep, and which records it
/// may have missed.
#pragma once

#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <vector>

#include "contract/log.h"
#include "rowstore/store_reader.h"

namespace dlog::duck {

/// Returns an offset for each partition, such that no snapshot of `time_ms` or later has an earlier
/// stable end. Returns nothing if the log cannot tell, for example because a crash has lost the
/// timestamps around that time.
[[nodiscard]] std::optional<std::vector<std::int64_t>> history_starts(
    contract::Log& log, const contract::TopicPtr& topic, std::int64_t time_ms);

/// Whether compaction may have removed a tombstone at or after the offset `first`. The topic must
/// have a tombstone retention time. May throw.
[[nodiscard]] bool may_lack_tombstones(const StoreReader& reader, std::int32_t partition,
                                       std::int64_t first);

/// Detects that compaction has removed records of one partition before they were read. The
/// `compacted_end` of a snapshot is not enough, because the cleaner keeps running. Thread-safe.
class CompactionWatch {
  public:
    explicit CompactionWatch(std::int32_t partition) : partition_(partition) {}

    /// Call this after reading the records from the offset `first` on. Returns the partition's
    /// `compacted_end` if that is beyond `first`, and otherwise 0. May throw.
    [[nodiscard]] std::int64_t compacted_end(const StoreReader& reader, std::int64_t first);

  private:
    using Clock = std::chrono::steady_clock;

    const std::int32_t partition_;
    std::mutex mutex_;
    /// The partition's stable end at a recent time. Compaction cannot pass it for another
    /// min.compaction.lag.ms, which saves nearly all requests.
    std::int64_t stable_end_ = 0;
    std::optional<Clock::time_point> sampled_at_;
};

}  // namespace dlog::duck
