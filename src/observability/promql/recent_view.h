/// A cache of the recent samples in `dlog_metrics`. Each query adds the records written since the
/// previous query.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <span>
#include <vector>

#include "api/api.h"
#include "base/time.h"
#include "contract/log.h"
#include "contract/read_mark.h"
#include "promql/recent_samples.h"
#include "promql/series_index.h"

namespace dlog::promql {

/// The time range of the cache, memory permitting. It exceeds two hours, because a two-hour graph
/// needs some samples before its start.
inline constexpr std::int64_t kRecentMs = 135 * 60'000;
/// A cache that has run out of memory is disabled for this time.
inline constexpr std::int64_t kPauseMs = 10 * 60'000;

/// Whether the topic's samples can be cached. As for column files, it must lose records only at the
/// log start, and its values must not be encrypted.
[[nodiscard]] bool can_be_kept(const contract::Topic& topic);
/// A cache advances by offset, so it would miss a transaction that commits below a cut's end.
[[nodiscard]] bool has_open_transaction(std::span<const contract::OffsetRange> ranges);
[[nodiscard]] bool lacks_memory(const contract::Error& error);

/// Not thread-safe. The cache is rebuilt whenever it cannot verify that the log still contains all
/// the records it has read.
class SampleCache {
  public:
    explicit SampleCache(std::size_t bytes_max) : bytes_max_(bytes_max) {}

    /// Reads new records with the privileges of the user of `log` and `source`. Returns true if
    /// `samples` now holds all of the log's samples since its `first_ms`, and the user may read
    /// them. After an error, the next call resumes where this one stopped.
    [[nodiscard]] Result<bool> update(contract::Log& log, api::Source& source, Timestamp now);

    [[nodiscard]] RecentSamples& samples() { return samples_; }
    /// A counter that changes when the cache is rebuilt, which invalidates the result of an earlier
    /// `update`.
    [[nodiscard]] std::uint64_t generation() const { return generation_; }
    /// The total number of samples read by all updates.
    [[nodiscard]] std::uint64_t read_count() const { return read_count_; }

  private:
    /// The records of a partition from the offset `first` up to the start of the next span.
    struct OffsetSpan {
        std::int64_t first = 0;
        std::int64_t newest_ms = INT64_MIN;
    };

    struct Partition {
        /// All records before this offset were read.
        std::int64_t next = 0;
        /// An upper bound on the records read, with its leader epoch. It is ahead of `next` after a
        /// failed update.
        contract::ReadMark mark = {};
        /// Starts with the first offset span that may have a sample in the cache.
        std::deque<OffsetSpan> stretches = {};
    };
    using Ranges = std::vector<contract::OffsetRange>;

    void clear();
    [[nodiscard]] Result<bool> catch_up(contract::Log& log, api::Source& source, Timestamp now);
    /// Returns true if the cache can be updated incrementally: the log still contains all records
    /// read so far, and not too many new ones.
    [[nodiscard]] Result<bool> can_resume(contract::Log& log, const contract::TopicPtr& topic,
                                          const Ranges& ranges) const;
    [[nodiscard]] Result<void> begin(contract::Log& log, const contract::TopicPtr& topic,
                                     const Ranges& ranges, Timestamp now);
    [[nodiscard]] Result<void> read(api::Source& source, std::size_t number,
                                    const contract::OffsetRange& range, Timestamp now);
    /// Evicts the oldest samples. Returns false if the remaining time range would be too short to
    /// be useful.
    [[nodiscard]] bool make_room(Timestamp now);
    [[nodiscard]] std::int64_t record_capacity() const;

    const std::size_t bytes_max_;
    contract::TopicPtr topic_;  ///< null while the cache is empty
    RecentSamples samples_;
    std::vector<Partition> partitions_;
    std::uint64_t generation_ = 0;
    std::uint64_t read_count_ = 0;
    /// Remains true if an update was aborted by an exception.
    bool is_updating_ = false;
    /// Set when the recent samples did not fit in memory. The cache is disabled until this time.
    Timestamp paused_until_ = {};
};

/// The caches that all sessions of a SQL engine share.
class SharedSampleCache {
  public:
    virtual ~SharedSampleCache() = default;
    /// Calls `use` under the cache's lock. Skips the call if waiting for the lock times out.
    [[nodiscard]] virtual Result<void> with_lock(
        const api::Source& source, const std::function<Result<void>(SampleCache&)>& use) = 0;
    /// Like `with_lock`. The index has its own lock, so that building it delays no query.
    [[nodiscard]] virtual Result<void> with_index(
        const api::Source& source, const std::function<Result<void>(SeriesIndex&)>& use) = 0;
};

}  // namespace dlog::promql
