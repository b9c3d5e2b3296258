/// The index of a remote segment, and the checks of everything that is downloaded. Format:
/// docs/formats/tiered-storage.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "merkle/blake3.h"
#include "storage/aborted_transactions.h"
#include "storage/error.h"
#include "storage/leader_epochs.h"
#include "storage/timestamps/commit_page.h"
#include "tiers/remote_segment.h"

namespace dlog::tiers {

/// The limit on the index and on each section. A chunk is limited like a batch.
inline constexpr std::size_t kIndexBytesMax = std::size_t{64} << 20;

/// A range of an object, with the BLAKE3 hash of its bytes.
struct ObjectRange {
    std::uint64_t position = 0;
    std::size_t size_bytes = 0;
    merkle::Hash hash = {};
    bool operator==(const ObjectRange&) const = default;
};

/// Whole batches in the `.log` object: the unit of download, verification and caching.
struct Chunk {
    ObjectRange range;
    Offset end;  ///< The offset after its last batch.
    Timestamp max_timestamp = kNoTimestamp;
    /// The number of records that a read_committed consumer gets, or storage::kNotCounted.
    std::int64_t record_count = 0;
    bool operator==(const Chunk&) const = default;
};

/// Readers ignore sections of a kind that they do not know.
enum class SectionKind : std::uint8_t {
    kCommitPage = 1,  ///< A page of the commit index (`storage::put_page`).
};

/// Data about the offsets [start, end) that follows the index in the `.meta` object. It is
/// downloaded only when it is needed.
struct Section {
    ObjectRange range;
    SectionKind kind = SectionKind::kCommitPage;
    Offset start;
    Offset end;
    HybridTime latest = {};  ///< For a commit page, the timestamp of its last entry.
    bool operator==(const Section&) const = default;
};

struct SegmentIndex {
    /// In offset order. Compaction can leave offsets without a batch, and a segment without chunks.
    std::vector<Chunk> chunks = {};
    std::vector<storage::EpochStart> epochs = {};  ///< The leader epochs of the batches.
    /// All aborted transactions that overlap the segment, sorted by marker offset.
    std::vector<storage::AbortedTransaction> aborted = {};
    std::vector<Section> sections = {};  ///< Those of one kind are in offset order.

    /// Returns the number of the first chunk that ends after `offset`, or `chunks.size()`.
    [[nodiscard]] std::size_t find_chunk(Offset offset) const;
    /// The offset after the previous chunk, or 0 for the first one.
    [[nodiscard]] Offset chunk_start(std::size_t number) const {
        return number == 0 ? Offset{} : chunks[number - 1].end;
    }
    /// The aborted transactions that may have records or a marker in [from, to).
    [[nodiscard]] std::vector<storage::AbortedTransaction> aborted_in(Offset from, Offset to) const;
    /// Counts the read_committed records in [from, to) of a chunk's batches. Returns nullopt if a
    /// bound is inside a compacted batch.
    [[nodiscard]] std::optional<std::int64_t> count_committed(ByteView batches, Offset from,
                                                              Offset to) const;
    [[nodiscard]] std::size_t memory_bytes() const;
    bool operator==(const SegmentIndex&) const = default;
};

/// The range of the `.meta` object that holds the index.
[[nodiscard]] ObjectRange index_range(const RemoteSegment& segment);
/// Positions are not encoded, because ranges are contiguous.
[[nodiscard]] std::string encode_index(const SegmentIndex& index, Offset start, Offset end);
/// Decodes the bytes of `index_range(segment)`, whose hash the caller has checked. Fails if they
/// are malformed or contradict `segment`. The result takes at most 16 times the input's memory.
[[nodiscard]] storage::Result<SegmentIndex> decode_index(const RemoteSegment& segment,
                                                         ByteView bytes);
/// Decodes a section of kind kCommitPage, whose hash the caller has checked.
[[nodiscard]] storage::Result<storage::CommitPage> decode_commit_page(const Section& section,
                                                                      ByteView bytes);

/// Checks that `bytes` are whole batches in offset order that fit chunk `number`. It reads only
/// their headers, so check the hash too.
[[nodiscard]] storage::Result<void> check_batches(const SegmentIndex& index, std::size_t number,
                                                  ByteView bytes);

}  // namespace dlog::tiers
