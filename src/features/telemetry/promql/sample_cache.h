/// A cache of the samples in `dlog_metrics`, by series. It consists of immutable blocks, each of
/// which has all samples of one offset range. Queries build the blocks that they lack.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "base/time.h"
#include "contract/block_store.h"
#include "contract/log.h"
#include "telemetry/promql/packed_samples.h"
#include "telemetry/promql/sample_snapshot.h"
#include "telemetry/promql/sample_table.h"
#include "wire/api/api.h"

namespace dlog::promql {

/// After a failure for lack of memory or disk space, the cache does not try again for this time.
inline constexpr std::int64_t kPauseMs = 10 * 60'000;

/// Block sizes, in offsets.
struct BlockSizes {
    /// The newest block stays in memory until it has this size.
    std::int64_t file_min = 16'384;
    /// It is about that of the largest column file, any part of which costs as much as all of it.
    std::int64_t file_max = 4'194'304;
    /// The maximum if no files can be written.
    std::int64_t memory_max = 262'144;
    /// One request packs at most this many. It reads the remaining ones by SQL.
    std::int64_t request_max = 2 * file_max;
};

/// The sources of all samples from some time on.
struct Cover {
    std::vector<contract::BlockPtr> blocks;
    /// No block covers these offsets.
    std::vector<Offsets> gaps;
};

/// Not thread-safe, but the blocks that it returns can be read concurrently.
class SampleCache {
  public:
    /// The blocks in memory may use `bytes_max`. `files` may be null.
    SampleCache(std::size_t bytes_max, contract::BlockStore* files, BlockSizes sizes = {})
        : bytes_max_(bytes_max), files_(files), sizes_(sizes), piece_max_(sizes.file_max) {}

    /// The state of one HTTP request. `log` and `source` have the privileges of its user.
    struct Request {
        contract::Log& log;
        api::Source& source;
        Timestamp now;
        std::int64_t packed_offsets = 0;
        std::size_t packed_samples = 0;
        SampleSnapshot snapshot = {};
    };

    /// Covers the request's snapshot from `first_ms` on, and prefers to pack up to `last_ms`.
    /// Returns nothing if the topic cannot be cached. Fails if the user may not read it.
    [[nodiscard]] Result<std::optional<Cover>> cover(Request& request, std::int64_t first_ms,
                                                     std::int64_t last_ms);

    /// Removes a block that cannot be decoded. The next `cover` builds it again.
    void discard(const contract::BlockPtr& block);

    /// The size of the blocks in memory.
    [[nodiscard]] std::size_t bytes() const;
    /// It may use another `bytes_max`.
    [[nodiscard]] PackCache& packs() { return packs_; }

  private:
    struct Partition;
    /// A result of `Log::first_at`. It holds while the partitions keep their leader epochs.
    struct Start {
        std::int64_t ms = 0;
        std::vector<contract::ReadMark> marks;
    };

    void set_topic(const contract::TopicPtr& topic, std::size_t partition_count);
    /// Returns an offset of each partition before which all records are older than `ms`.
    [[nodiscard]] Result<std::vector<contract::ReadMark>> find_start(
        contract::Log& log, const std::vector<contract::OffsetRange>& cuts, std::int64_t ms);
    [[nodiscard]] Result<void> find_blocks(Request& request, Partition& partition);
    /// Packs the gaps before the offset `end`, newest first, and merges small blocks.
    [[nodiscard]] Result<void> fill(Request& request, Partition& partition, std::int64_t end);
    /// Returns the offsets to pack next, if there are any.
    [[nodiscard]] std::optional<Offsets> next_piece(const Request& request,
                                                    const Partition& partition,
                                                    std::int64_t end) const;
    [[nodiscard]] Result<void> pack(Request& request, Partition& partition, const Offsets& offsets);
    [[nodiscard]] Result<void> merge(Request& request, Partition& partition);
    using Write = std::function<Result<void>(contract::NewBlock&)>;
    /// Adds a block, which replaces those that it overlaps.
    [[nodiscard]] Result<void> build(Request& request, Partition& partition, const Offsets& offsets,
                                     const Write& write);
    void keep_in_memory(std::int32_t partition, const contract::BlockPtr& block);
    /// Returns true if the request can continue without the block whose build has failed.
    [[nodiscard]] bool back_off(const contract::Error& error, Timestamp now);
    [[nodiscard]] bool has_files(Timestamp now) const {
        return files_ != nullptr && now >= files_paused_until_;
    }

    const std::size_t bytes_max_;
    contract::BlockStore* const files_;
    const BlockSizes sizes_;
    contract::TopicPtr topic_;
    /// By partition, in offset order.
    std::vector<std::vector<contract::BlockPtr>> in_memory_;
    std::vector<Start> starts_;  ///< oldest first
    /// Lowered after a failure, so that requests with a short timeout still make progress.
    std::int64_t piece_max_;
    Timestamp paused_until_ = {};
    Timestamp files_paused_until_ = {};
    PackCache packs_{bytes_max_};
};

class PageFilters;

/// The cache that all sessions of a SQL engine share.
class SharedSampleCache {
  public:
    virtual ~SharedSampleCache() = default;
    /// Calls `use` under the cache's lock. Skips the call if waiting for the lock times out.
    [[nodiscard]] virtual Result<void> with_lock(
        const api::Source& source, const std::function<Result<void>(SampleCache&)>& use) = 0;
    /// May be null.
    [[nodiscard]] virtual PageFilters* page_filters() { return nullptr; }
};

}  // namespace dlog::promql
