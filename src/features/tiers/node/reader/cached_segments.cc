#include "tiers/node/reader/cached_segments.h"

#include <algorithm>
#include <utility>

#include "base/result.h"
#include "node/metric_sums.h"
#include "record/builder.h"
#include "storage/record_count.h"
#include "tiers/policy.h"
#include "tiers/segment_builder.h"

namespace dlog::tierreader {

using port::Task;

namespace {

constexpr Duration kDownloadPatience = seconds(30);
/// With chunks of 1 MiB and a latency of 50 ms, one reader gets 320 MiB/s.
constexpr std::size_t kReadAheadChunksMax = 16;
constexpr std::size_t kIndexCacheShare = 8;

CacheKey key_of(std::string object, const tiers::ObjectRange& range) {
    return {
        .object = std::move(object), .position = range.position, .size_bytes = range.size_bytes};
}

template <class T>
Task<objects::Result<Contents>> as_contents(Task<objects::Result<T>> download) {
    DLOG_CO_TRY_ASSIGN(T value, co_await std::move(download));
    co_return Contents(std::move(value));
}

DownloadCache::Loader index_loader(const Downloader& downloader, tiers::RemoteSegment segment) {
    return [&downloader, segment = std::move(segment)] {
        return as_contents(downloader.index(segment));
    };
}

DownloadCache::Loader chunk_loader(const Downloader& downloader, tiers::SegmentId id,
                                   IndexPtr index, std::size_t number) {
    return [&downloader, id = std::move(id), index = std::move(index), number] {
        return as_contents(downloader.chunk(id, index.get(), number));
    };
}

Buffer empty_batch_for(const tiers::SegmentIndex& index, Offset from, Offset next) {
    return record::make_empty_batch(from,
                                    from + std::min<std::int64_t>(next.since(from), INT32_MAX),
                                    tiers::epoch_at(index.epochs, from));
}

struct BatchSlice {
    ByteView bytes;
    Offset next;  ///< After the batches. If there are none, the base offset of the next batch.
};

/// `chunk` has passed `tiers::check_batches`, and ends after `from`.
BatchSlice slice_batches(ByteView chunk, Offset from, Offset limit, std::size_t max_bytes) {
    BatchSlice slice{.bytes = {}, .next = from};
    for (record::BatchSplitter splitter(chunk); !splitter.rest().empty();) {
        const auto [bytes, header] = splitter.next().value().value();
        if (header.next_offset() <= from) continue;
        if (slice.bytes.empty()) {
            if (header.base_offset > from) return {.bytes = {}, .next = header.base_offset};
            slice.bytes = bytes;
        } else if (header.base_offset == slice.next && header.next_offset() <= limit &&
                   slice.bytes.size() + bytes.size() <= max_bytes) {
            slice.bytes = {slice.bytes.data(), slice.bytes.size() + bytes.size()};
        } else {
            break;
        }
        slice.next = header.next_offset();
    }
    return slice;
}

}  // namespace

CachedSegments::CachedSegments(const port::Ports& ports, objects::Store* store,
                               std::size_t capacity_bytes)
    : ports_(ports),
      downloader_{.store = store, .spawn = &ports.spawn},
      indexes_(ports, {.capacity_bytes = capacity_bytes / kIndexCacheShare}),
      chunks_(ports, {.capacity_bytes = capacity_bytes - capacity_bytes / kIndexCacheShare}) {}

Task<objects::Result<ContentsPtr>> CachedSegments::get(DownloadCache* cache, CacheKey key,
                                                       DownloadCache::Loader loader) {
    const Instant deadline = ports_.clock.now() + kDownloadPatience;
    DLOG_CO_TRY_ASSIGN(ContentsPtr contents, co_await cache->get(key, std::move(loader), deadline));
    if (contents != nullptr) co_return contents;
    co_return unexpected(objects::Error{
        .fault = objects::Fault::kUnavailable,
        .text = "timed out waiting for " + key.object + " from " + downloader_.store->location(),
        .hint = "Check the object store. If dlog_tier_downloads_queued is high, raise "
                "tier.cache.bytes."});
}

Task<objects::Result<IndexPtr>> CachedSegments::index(tiers::RemoteSegment segment) {
    CacheKey key = key_of(tiers::index_object_name(segment.id), tiers::index_range(segment));
    DLOG_CO_TRY_ASSIGN(const ContentsPtr contents,
                       co_await get(&indexes_, std::move(key), index_loader(downloader_, segment)));
    co_return IndexPtr(contents, &std::get<tiers::SegmentIndex>(*contents));
}

Task<objects::Result<Buffer>> CachedSegments::chunk(tiers::SegmentId id, IndexPtr index,
                                                    std::size_t number) {
    CacheKey key = key_of(tiers::log_object_name(id), index->chunks[number].range);
    DLOG_CO_TRY_ASSIGN(
        const ContentsPtr contents,
        co_await get(&chunks_, std::move(key), chunk_loader(downloader_, id, index, number)));
    co_return std::get<Buffer>(*contents);
}

Task<objects::Result<SegmentRead>> CachedSegments::read(tiers::RemoteSegment segment, Offset from,
                                                        Offset limit, std::size_t max_bytes) {
    DLOG_CO_TRY_ASSIGN(const IndexPtr contents, co_await index(segment));
    const std::size_t number = contents->find_chunk(from);
    if (number == contents->chunks.size()) {
        co_return SegmentRead{{empty_batch_for(*contents, from, std::min(segment.end, limit))}};
    }
    DLOG_CO_TRY_ASSIGN(const Buffer whole, co_await chunk(segment.id, contents, number));
    const BatchSlice slice = slice_batches(whole.view(), from, limit, max_bytes);
    if (slice.bytes.empty()) {
        co_return SegmentRead{{empty_batch_for(*contents, from, std::min(slice.next, limit))}};
    }
    // A slice keeps the whole chunk allocated, even after its eviction.
    const bool is_small = slice.bytes.size() < whole.size() / 4;
    SegmentRead result{
        .remote = {.batches = is_small ? Buffer::copy_of(slice.bytes) : whole.slice_of(slice.bytes),
                   .aborted = contents->aborted_in(from, slice.next)},
        .next = slice.next};
    if (const tiers::Chunk& entry = contents->chunks[number]; slice.next == entry.end) {
        const std::size_t window =
            chunks_.window_of(key_of(tiers::log_object_name(segment.id), entry.range));
        result.window = std::min(2 * window + 2, kReadAheadChunksMax);
    }
    co_return result;
}

Task<void> CachedSegments::read_ahead(std::vector<tiers::RemoteSegment> segments, Offset from,
                                      Offset limit, std::size_t window) {
    // A window can span many small segments, whose indexes are then downloaded concurrently.
    std::size_t chunks = 0;
    for (const tiers::RemoteSegment& segment : segments) {
        if (chunks >= window) break;
        chunks += segment.log_bytes / tiers::kChunkBytes + 1;
        indexes_.read_ahead(
            key_of(tiers::index_object_name(segment.id), tiers::index_range(segment)),
            index_loader(downloader_, segment), 0);
    }
    std::size_t left = window;
    for (const tiers::RemoteSegment& segment : segments) {
        const auto loaded = co_await index(segment);
        if (!loaded) co_return;
        const IndexPtr& contents = *loaded;
        const std::string name = tiers::log_object_name(segment.id);
        for (std::size_t at = contents->find_chunk(from); at < contents->chunks.size(); ++at) {
            if (contents->chunk_start(at) >= limit) co_return;
            const bool has_started =
                chunks_.read_ahead(key_of(name, contents->chunks[at].range),
                                   chunk_loader(downloader_, segment.id, contents, at), window);
            if (!has_started || --left == 0) co_return;
        }
    }
}

Task<objects::Result<storage::CommitPage>> CachedSegments::commit_page(tiers::RemoteSegment segment,
                                                                       Offset from) {
    DLOG_CO_TRY_ASSIGN(const IndexPtr contents, co_await index(segment));
    const std::string name = tiers::index_object_name(segment.id);
    Offset next = segment.end;
    for (const tiers::Section& section : contents->sections) {
        if (section.kind != tiers::SectionKind::kCommitPage) continue;
        if (from < section.start) next = std::min(next, section.start);
        if (from < section.start || from >= section.end) continue;
        DownloadCache::Loader loader = [this, id = segment.id, section] {
            return as_contents(downloader_.commit_page(id, section));
        };
        DLOG_CO_TRY_ASSIGN(const ContentsPtr page,
                           co_await get(&indexes_, key_of(name, section.range), std::move(loader)));
        co_return std::get<storage::CommitPage>(*page);
    }
    // The entries were unreadable at the time of the upload. An empty page marks where that ends.
    co_return storage::CommitPage{.start = next};
}

Task<objects::Result<std::optional<std::int64_t>>> CachedSegments::count(
    tiers::RemoteSegment segment, Offset from, Offset to) {
    DLOG_CO_TRY_ASSIGN(const IndexPtr contents, co_await index(segment));
    from = std::max(from, segment.start());
    std::int64_t total = 0;
    for (std::size_t at = contents->find_chunk(from); at < contents->chunks.size(); ++at) {
        const tiers::Chunk& entry = contents->chunks[at];
        const Offset start = std::max(contents->chunk_start(at), segment.start());
        if (start >= to) break;
        if (from <= start && entry.end <= to && entry.record_count != storage::kNotCounted) {
            total += entry.record_count;
            continue;
        }
        DLOG_CO_TRY_ASSIGN(const Buffer batches, co_await chunk(segment.id, contents, at));
        const auto part = contents->count_committed(batches.view(), from, std::min(to, entry.end));
        if (!part) co_return std::nullopt;
        total += *part;
    }
    co_return total;
}

Task<objects::Result<Timestamp>> CachedSegments::max_timestamp(tiers::RemoteSegment segment,
                                                               Offset from, Timestamp floor) {
    if (from <= segment.start() || segment.max_timestamp <= floor) {
        co_return std::max(floor, segment.max_timestamp);
    }
    DLOG_CO_TRY_ASSIGN(const IndexPtr contents, co_await index(segment));
    const std::size_t first = contents->find_chunk(from);
    for (std::size_t at = first + 1; at < contents->chunks.size(); ++at) {
        floor = std::max(floor, contents->chunks[at].max_timestamp);
    }
    if (first == contents->chunks.size() || contents->chunks[first].max_timestamp <= floor) {
        co_return floor;
    }
    DLOG_CO_TRY_ASSIGN(const Buffer batches, co_await chunk(segment.id, contents, first));
    for (record::BatchSplitter splitter(batches.view()); !splitter.rest().empty();) {
        const record::BatchHeader header = splitter.next().value().value().header;
        if (header.next_offset() > from) floor = std::max(floor, header.max_timestamp);
    }
    co_return floor;
}

void CachedSegments::interrupt() {
    indexes_.interrupt();
    chunks_.interrupt();
}

Task<void> CachedSegments::stop() {
    interrupt();
    co_await indexes_.stop();
    co_await chunks_.stop();
}

void CachedSegments::measure(node::MetricSums& sums) const {
    sums.counter("dlog_tier_cache_hits_total", "Reads of remote records that found them cached.",
                 chunks_.counts().hits);
    sums.counter("dlog_tier_cache_misses_total", "Reads of remote records that waited for them.",
                 chunks_.counts().misses);
    for (const DownloadCache* cache : {&indexes_, &chunks_}) {
        sums.gauge("dlog_tier_cache_bytes",
                   "Memory of the cache of remote segments, including downloads in progress.",
                   cache->size_bytes());
        sums.gauge("dlog_tier_downloads_queued", "Downloads that wait for space in the cache.",
                   cache->queued());
        sums.counter("dlog_tier_downloads_total", "Successful downloads from remote segments.",
                     cache->counts().downloads);
        sums.counter("dlog_tier_downloaded_bytes_total", "Bytes downloaded from remote segments.",
                     cache->counts().downloaded_bytes);
        sums.counter("dlog_tier_download_errors_total",
                     "Downloads from remote segments that failed or returned corrupt data.",
                     cache->counts().errors);
    }
}

}  // namespace dlog::tierreader
