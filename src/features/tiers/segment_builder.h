/// Builds the index and the list entry of a remote segment while its batches are uploaded.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "base/buffer.h"
#include "merkle/blake3.h"
#include "record/batch.h"
#include "storage/error.h"
#include "tiers/remote_segment.h"
#include "tiers/segment_index.h"

namespace dlog::tiers {

inline constexpr std::size_t kChunkBytes = std::size_t{1} << 20;

struct BuiltSegment {
    RemoteSegment segment;
    std::vector<Buffer> meta;  ///< The parts of the `.meta` object, for `objects::Writer::write`.
};

/// Usage: pass each buffer that is written to the `.log` object to `add`, then add the sections,
/// and call `finish`. The builder neither copies nor keeps the batches.
class SegmentBuilder {
  public:
    /// A chunk has at most `chunk_bytes`, unless it is a single batch.
    explicit SegmentBuilder(SegmentId id, std::size_t chunk_bytes = kChunkBytes);

    /// Adds whole batches that end after `end()`. Only the first batch of the segment may begin
    /// before `end()`. Fails with kBadBatch for a partial or placeholder batch or a wrong offset,
    /// and with kBadChecksum for a wrong CRC. The builder is unusable after an error. A call takes
    /// about 0.4 ms per MiB, so yield between calls.
    [[nodiscard]] storage::Result<void> add(ByteView batches);
    /// The offset after the last batch, or the segment's start.
    [[nodiscard]] Offset end() const { return end_; }
    [[nodiscard]] std::uint64_t size_bytes() const { return segment_.log_bytes; }

    /// Adds the part of `page` (from `CommitTimes::read_index`) that is before `end`, the segment's
    /// end, and after the pages so far. Offsets without a page have unknown commit timestamps.
    void add_commit_page(storage::CommitPage page, Offset end);
    /// Attaches other data about the offsets [start, end), of at most kIndexBytesMax bytes.
    void attach(SectionKind kind, Offset start, Offset end, Buffer bytes);

    /// `end` must be after the start, at least `end()`, and at most the last stable offset.
    /// `aborted` must include all aborted transactions that overlap the segment, sorted by marker
    /// offset. Fails with kBadLength if the index would exceed kIndexBytesMax.
    [[nodiscard]] storage::Result<BuiltSegment> finish(
        Offset end, std::vector<storage::AbortedTransaction> aborted, Timestamp last_append) &&;

  private:
    void note(const record::BatchHeader& header);
    void close_chunk();
    void count_committed();

    /// The records that one transaction has in one chunk.
    struct TransactionPart {
        Offset offset;  ///< The last offset of the first batch.
        std::size_t chunk = 0;
        std::int64_t record_count = 0;
        bool has_marker = false;
    };

    RemoteSegment segment_;
    std::size_t chunk_bytes_;
    Offset end_;
    SegmentIndex index_;
    Chunk chunk_;
    merkle::Blake3 hasher_;
    Offset commits_end_;
    std::vector<Buffer> sections_;
    std::map<ProducerId, std::vector<TransactionPart>> transactions_;
};

}  // namespace dlog::tiers
