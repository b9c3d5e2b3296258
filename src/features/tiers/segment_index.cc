#include "tiers/segment_index.h"

#include <algorithm>
#include <map>
#include <utility>

#include "record/batch.h"
#include "storage/record_count.h"
#include "tiers/segment_fields.h"

namespace dlog::tiers {
namespace {

constexpr std::string_view kIndexMagic = "DLRS";
constexpr std::int64_t kIndexVersion = 1;
/// Keeps the sum over a segment's chunks from overflowing.
constexpr std::int64_t kChunkRecordsMax = std::int64_t{1} << 40;
// The minimum encoded sizes, which limit what a count can allocate.
constexpr std::size_t kChunkEntryBytes = 43;
constexpr std::size_t kEpochEntryBytes = 2;
constexpr std::size_t kAbortedEntryBytes = 4;
constexpr std::size_t kSectionEntryBytes = 37;

void put_range(FieldWriter& fields, const ObjectRange& range) {
    fields.size(range.size_bytes);
    fields.hash(range.hash);
}

/// Advances `position` past the range.
ObjectRange take_range(FieldReader& fields, std::uint64_t& position, std::size_t bytes_max) {
    const ObjectRange range{
        .position = position, .size_bytes = fields.size(bytes_max), .hash = fields.hash()};
    position += range.size_bytes;
    return range;
}

std::vector<Chunk> take_chunks(FieldReader& fields, const RemoteSegment& segment) {
    std::vector<Chunk> chunks(fields.count(kChunkEntryBytes));
    std::uint64_t position = 0;
    Offset end = segment.start();
    for (Chunk& chunk : chunks) {
        chunk.range = take_range(fields, position, record::kBatchBytesMax);
        chunk.end = end + fields.number(segment.end.since(end));
        chunk.max_timestamp = fields.timestamp();
        chunk.record_count = fields.number(kChunkRecordsMax) + storage::kNotCounted;
        fields.require(chunk.end > end && chunk.range.size_bytes >= record::kBatchHeaderSize);
        end = chunk.end;
    }
    fields.require(position == segment.log_bytes);
    return chunks;
}

std::vector<storage::EpochStart> take_epochs(FieldReader& fields, const RemoteSegment& segment) {
    std::vector<storage::EpochStart> epochs(fields.count(kEpochEntryBytes));
    storage::EpochStart last{.epoch = kNoEpoch, .start_offset = segment.start()};
    for (storage::EpochStart& entry : epochs) {
        entry.epoch.value = static_cast<std::int32_t>(fields.number(INT32_MAX));
        entry.start_offset =
            last.start_offset + fields.number(segment.end.since(last.start_offset) - 1);
        fields.require(entry.epoch > last.epoch);
        last = entry;
    }
    return epochs;
}

std::vector<storage::AbortedTransaction> take_aborted(FieldReader& fields, Offset start) {
    std::vector<storage::AbortedTransaction> aborted(fields.count(kAbortedEntryBytes));
    Offset marker = start;
    for (storage::AbortedTransaction& entry : aborted) {
        entry.producer_id.value = fields.number();
        marker = marker + fields.number(INT64_MAX - marker.value);
        entry.marker_offset = marker;
        entry.first_offset = marker - fields.number(marker.value);
        entry.last_stable_offset.value = fields.number();
    }
    return aborted;
}

std::vector<Section> take_sections(FieldReader& fields, const RemoteSegment& segment) {
    std::vector<Section> sections(fields.count(kSectionEntryBytes));
    std::uint64_t position = segment.index_bytes;
    Offset commits_end = segment.start();
    for (Section& section : sections) {
        section.range = take_range(fields, position, kIndexBytesMax);
        section.kind = static_cast<SectionKind>(fields.number(UINT8_MAX));
        section.start.value = fields.number();
        section.end = section.start + fields.number(INT64_MAX - section.start.value);
        section.latest.value = fields.number(kHybridTimeMax.value - 1);
        if (section.kind != SectionKind::kCommitPage) continue;
        fields.require(commits_end <= section.start && section.start < section.end &&
                       section.end <= segment.end);
        commits_end = section.end;
    }
    fields.require(position == segment.meta_bytes);
    return sections;
}

}  // namespace

std::size_t SegmentIndex::find_chunk(Offset offset) const {
    const auto found = std::ranges::upper_bound(chunks, offset, {}, &Chunk::end);
    return static_cast<std::size_t>(found - chunks.begin());
}

std::vector<storage::AbortedTransaction> SegmentIndex::aborted_in(Offset from, Offset to) const {
    std::vector<storage::AbortedTransaction> found;
    auto at =
        std::ranges::lower_bound(aborted, from, {}, &storage::AbortedTransaction::marker_offset);
    for (; at != aborted.end(); ++at) {
        if (at->first_offset < to) found.push_back(*at);
        if (at->last_stable_offset >= to) break;
    }
    return found;
}

std::optional<std::int64_t> SegmentIndex::count_committed(ByteView batches, Offset from,
                                                          Offset to) const {
    std::map<std::pair<ProducerId, Offset>, Offset> first_by_marker;
    for (const storage::AbortedTransaction& entry : aborted_in(from, to)) {
        first_by_marker[{entry.producer_id, entry.marker_offset}] = entry.first_offset;
    }
    std::int64_t count = 0;
    for (record::BatchSplitter splitter(batches); !splitter.rest().empty();) {
        const auto batch = splitter.next();
        if (!batch) return std::nullopt;
        const record::BatchHeader& header = (*batch)->header;
        const std::int64_t offsets =
            std::min(header.next_offset(), to).since(std::max(header.base_offset, from));
        if (offsets <= 0 || header.is_control() || header.record_count == 0) continue;
        const auto ended = first_by_marker.lower_bound({header.producer_id, header.base_offset});
        if (header.is_transactional() && ended != first_by_marker.end() &&
            ended->first.first == header.producer_id && ended->second <= header.last_offset()) {
            continue;
        }
        const std::int64_t batch_offsets = header.next_offset().since(header.base_offset);
        if (offsets < batch_offsets && header.record_count != batch_offsets) return std::nullopt;
        count += std::min<std::int64_t>(offsets, header.record_count);
    }
    return count;
}

std::size_t SegmentIndex::memory_bytes() const {
    return sizeof(SegmentIndex) + std::span(chunks).size_bytes() + std::span(epochs).size_bytes() +
           std::span(aborted).size_bytes() + std::span(sections).size_bytes();
}

ObjectRange index_range(const RemoteSegment& segment) {
    return {.position = 0, .size_bytes = segment.index_bytes, .hash = segment.index_hash};
}

std::string encode_index(const SegmentIndex& index, Offset start, Offset end) {
    std::string out(kIndexMagic);
    FieldWriter fields(out);
    fields.number(kIndexVersion);
    fields.number(start.value);
    fields.number(end.value);
    fields.size(index.chunks.size());
    for (Offset last = start; const Chunk& chunk : index.chunks) {
        put_range(fields, chunk.range);
        fields.number(chunk.end.since(last));
        fields.timestamp(chunk.max_timestamp);
        fields.number(chunk.record_count - storage::kNotCounted);
        last = chunk.end;
    }
    fields.size(index.epochs.size());
    for (Offset last = start; const storage::EpochStart& entry : index.epochs) {
        fields.number(entry.epoch.value);
        fields.number(entry.start_offset.since(last));
        last = entry.start_offset;
    }
    fields.size(index.aborted.size());
    for (Offset last = start; const storage::AbortedTransaction& entry : index.aborted) {
        fields.number(entry.producer_id.value);
        fields.number(entry.marker_offset.since(last));
        fields.number(entry.marker_offset.since(entry.first_offset));
        fields.number(entry.last_stable_offset.value);
        last = entry.marker_offset;
    }
    fields.size(index.sections.size());
    for (const Section& section : index.sections) {
        put_range(fields, section.range);
        fields.number(static_cast<std::int64_t>(section.kind));
        fields.number(section.start.value);
        fields.number(section.end.since(section.start));
        fields.number(section.latest.value);
    }
    return out;
}

storage::Result<SegmentIndex> decode_index(const RemoteSegment& segment, ByteView bytes) {
    FieldReader fields(bytes);
    fields.require(as_text(fields.bytes(kIndexMagic.size())) == kIndexMagic,
                   storage::Error::kBadMagic);
    fields.require(fields.number() == kIndexVersion, storage::Error::kBadVersion);
    fields.require(fields.number() == segment.start().value);
    fields.require(fields.number() == segment.end.value);
    SegmentIndex index{.chunks = take_chunks(fields, segment),
                       .epochs = take_epochs(fields, segment),
                       .aborted = take_aborted(fields, segment.start()),
                       .sections = take_sections(fields, segment)};
    fields.require(bytes.empty(), storage::Error::kBadLength);
    DLOG_TRY(fields.result());
    return index;
}

storage::Result<storage::CommitPage> decode_commit_page(const Section& section, ByteView bytes) {
    DLOG_TRY_ASSIGN(storage::CommitPage page, storage::take_page(bytes));
    if (!bytes.empty() || page.entries.empty() || page.start != section.start ||
        page.end() != section.end || page.entries.back().latest != section.latest) {
        return unexpected(storage::Error::kBadContent);
    }
    return page;
}

storage::Result<void> check_batches(const SegmentIndex& index, std::size_t number, ByteView bytes) {
    Offset end = index.chunk_start(number);
    for (record::BatchSplitter splitter(bytes); !splitter.rest().empty();) {
        const auto batch = splitter.next();
        if (!batch) return unexpected(storage::Error::kBadBatch);
        const record::BatchHeader& header = (*batch)->header;
        if (header.is_placeholder() || header.base_offset < end ||
            header.next_offset() <= header.base_offset) {
            return unexpected(storage::Error::kBadBatch);
        }
        end = header.next_offset();
    }
    if (end != index.chunks[number].end) return unexpected(storage::Error::kBadContent);
    return {};
}

}  // namespace dlog::tiers
