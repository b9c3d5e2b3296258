/// Reads remote segments through the cache. It knows nothing about their lists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "objects/store.h"
#include "partition/remote_log.h"
#include "port/ports.h"
#include "tiers/node/reader/download_cache.h"
#include "tiers/node/reader/verified_download.h"
#include "tiers/remote_segment.h"

namespace dlog::node {
class MetricSums;
}

namespace dlog::tierreader {

using IndexPtr = std::shared_ptr<const tiers::SegmentIndex>;

struct SegmentRead {
    partition::RemoteBatches remote;
    /// The number of chunks to read ahead, from `next` on. It is 0 unless the read has reached the
    /// end of a chunk, and grows while a reader continues from chunk to chunk.
    std::size_t window = 0;
    Offset next = {};
};

/// Owned by one core. A call fails with kUnavailable if it waits too long for a download, or after
/// `interrupt`. Every error names the object.
class CachedSegments {
  public:
    CachedSegments(const port::Ports& ports, objects::Store* store, std::size_t capacity_bytes);

    [[nodiscard]] port::Task<objects::Result<IndexPtr>> index(tiers::RemoteSegment segment);
    /// Implements `RemoteLog::read` within one chunk, so the batches are not copied. Offsets whose
    /// batches compaction has removed are returned as an empty batch.
    [[nodiscard]] port::Task<objects::Result<SegmentRead>> read(tiers::RemoteSegment segment,
                                                                Offset from, Offset limit,
                                                                std::size_t max_bytes);
    /// Starts the downloads of up to `window` chunks of consecutive segments, in [from, limit).
    [[nodiscard]] port::Task<void> read_ahead(std::vector<tiers::RemoteSegment> segments,
                                              Offset from, Offset limit, std::size_t window);
    [[nodiscard]] port::Task<objects::Result<storage::CommitPage>> commit_page(
        tiers::RemoteSegment segment, Offset from);
    /// Counts the read_committed records in [from, to). It downloads only the chunks with a bound
    /// inside. Returns nullopt if the count needs decoded records.
    [[nodiscard]] port::Task<objects::Result<std::optional<std::int64_t>>> count(
        tiers::RemoteSegment segment, Offset from, Offset to);
    /// Returns the largest timestamp of the batches that end after `from`, or `floor` if that is
    /// larger.
    [[nodiscard]] port::Task<objects::Result<Timestamp>> max_timestamp(tiers::RemoteSegment segment,
                                                                       Offset from,
                                                                       Timestamp floor);

    void interrupt();
    [[nodiscard]] port::Task<void> stop();
    void measure(node::MetricSums& sums) const;

  private:
    [[nodiscard]] port::Task<objects::Result<ContentsPtr>> get(DownloadCache* cache, CacheKey key,
                                                               DownloadCache::Loader loader);
    [[nodiscard]] port::Task<objects::Result<Buffer>> chunk(tiers::SegmentId id, IndexPtr index,
                                                            std::size_t number);

    const port::Ports& ports_;
    Downloader downloader_;
    /// Indexes have their own cache. Otherwise unread chunks could fill all space, while their
    /// readers wait for space for an index.
    DownloadCache indexes_;
    DownloadCache chunks_;
};

}  // namespace dlog::tierreader
