#include "tiers/segment_builder.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "storage/record_count.h"

namespace dlog::tiers {

SegmentBuilder::SegmentBuilder(SegmentId id, std::size_t chunk_bytes)
    : segment_{.id = std::move(id)},
      chunk_bytes_(std::min(chunk_bytes, record::kBatchBytesMax)),
      end_(segment_.start()),
      commits_end_(end_) {}

storage::Result<void> SegmentBuilder::add(ByteView batches) {
    // BLAKE3 is several times as fast on long inputs, so batches are not hashed one by one.
    const std::uint8_t* unhashed = batches.data();
    for (record::BatchSplitter splitter(batches); !splitter.rest().empty();) {
        const auto batch = splitter.next();
        if (!batch) return unexpected(storage::Error::kBadBatch);
        const auto& [bytes, header] = **batch;
        const Offset lowest = segment_.log_bytes == 0 ? Offset{} : end_;
        if (header.is_placeholder() || header.base_offset < lowest ||
            header.next_offset() <= end_ || bytes.size() > record::kBatchBytesMax) {
            return unexpected(storage::Error::kBadBatch);
        }
        // The hash would otherwise certify a batch that was corrupted on the local disk.
        if (!record::verify_crc(bytes)) return unexpected(storage::Error::kBadChecksum);
        if (chunk_.range.size_bytes + bytes.size() > chunk_bytes_) {
            hasher_.update({std::exchange(unhashed, bytes.data()), bytes.data()});
            close_chunk();
        }
        note(header);
    }
    hasher_.update({unhashed, batches.data() + batches.size()});
    return {};
}

void SegmentBuilder::note(const record::BatchHeader& header) {
    if (header.leader_epoch > (index_.epochs.empty() ? kNoEpoch : index_.epochs.back().epoch)) {
        index_.epochs.push_back({.epoch = header.leader_epoch, .start_offset = end_});
    }
    // The number of records after the segment's start is not in the header of such a batch.
    if (header.base_offset < end_ && header.record_count > 0) {
        chunk_.record_count = storage::kNotCounted;
    }
    storage::count_records(chunk_.record_count, header);
    if (header.is_transactional()) {
        std::vector<TransactionPart>& parts = transactions_[header.producer_id];
        if (!header.is_control()) {
            if (parts.empty() || parts.back().has_marker ||
                parts.back().chunk < index_.chunks.size()) {
                parts.push_back({.offset = header.last_offset(), .chunk = index_.chunks.size()});
            }
            parts.back().record_count += header.record_count;
        } else if (!parts.empty()) {
            parts.back().has_marker = true;
        }
    }
    end_ = header.next_offset();
    chunk_.end = end_;
    chunk_.range.size_bytes += header.size_bytes();
    chunk_.max_timestamp = std::max(chunk_.max_timestamp, header.max_timestamp);
    segment_.log_bytes += header.size_bytes();
    segment_.max_timestamp = std::max(segment_.max_timestamp, header.max_timestamp);
}

void SegmentBuilder::close_chunk() {
    if (chunk_.range.size_bytes == 0) return;
    chunk_.range.hash = std::exchange(hasher_, {}).finish();
    index_.chunks.push_back(std::exchange(chunk_, {}));
}

void SegmentBuilder::add_commit_page(storage::CommitPage page, Offset end) {
    // A search by commit timestamp must find the offsets without a page, and fail there.
    if (page.start > commits_end_ && commits_end_ < end && !page.entries.empty()) {
        segment_.latest_commit = std::max(segment_.latest_commit, page.entries.front().latest);
    }
    page.truncate_end(end);
    if (page.entries.empty() || page.end() <= commits_end_) return;
    page.truncate_start(commits_end_);
    if (page.start == segment_.start()) segment_.earliest_commit = page.entries.front().earliest;
    segment_.latest_commit = std::max(segment_.latest_commit, page.entries.back().latest);
    commits_end_ = page.end();
    std::string bytes;
    storage::put_page(bytes, page);
    attach(SectionKind::kCommitPage, page.start, page.end(), Buffer::copy_of(as_bytes(bytes)));
    index_.sections.back().latest = page.entries.back().latest;
}

void SegmentBuilder::attach(SectionKind kind, Offset start, Offset end, Buffer bytes) {
    DLOG_ASSERT(start <= end && bytes.size() <= kIndexBytesMax, start, end, bytes.size());
    index_.sections.push_back(
        {.range = {.size_bytes = bytes.size(), .hash = merkle::blake3(bytes.view())},
         .kind = kind,
         .start = start,
         .end = end});
    segment_.meta_bytes += bytes.size();
    sections_.push_back(std::move(bytes));
}

void SegmentBuilder::count_committed() {
    for (const storage::AbortedTransaction& aborted : index_.aborted) {
        std::vector<TransactionPart>& parts = transactions_[aborted.producer_id];
        auto part =
            std::ranges::lower_bound(parts, aborted.first_offset, {}, &TransactionPart::offset);
        for (; part != parts.end() && part->offset < aborted.marker_offset; ++part) {
            std::int64_t& count = index_.chunks[part->chunk].record_count;
            if (count != storage::kNotCounted) count -= std::exchange(part->record_count, 0);
        }
    }
    for (const Chunk& chunk : index_.chunks) {
        if (chunk.record_count == storage::kNotCounted) {
            segment_.record_count = storage::kNotCounted;
            return;
        }
        segment_.record_count += chunk.record_count;
    }
}

storage::Result<BuiltSegment> SegmentBuilder::finish(
    Offset end, std::vector<storage::AbortedTransaction> aborted, Timestamp last_append) && {
    DLOG_ASSERT(end > segment_.start() && end >= end_ && end >= commits_end_, end, end_);
    close_chunk();
    std::erase_if(aborted, [&](const storage::AbortedTransaction& transaction) {
        return transaction.marker_offset < segment_.start() || transaction.first_offset >= end;
    });
    index_.aborted = std::move(aborted);
    count_committed();
    const std::string index = encode_index(index_, segment_.start(), end);
    if (index.size() > kIndexBytesMax) return unexpected(storage::Error::kBadLength);
    segment_.end = end;
    segment_.last_append = last_append;
    segment_.index_bytes = index.size();
    segment_.index_hash = merkle::blake3(as_bytes(index));
    segment_.meta_bytes += index.size();
    sections_.insert(sections_.begin(), Buffer::copy_of(as_bytes(index)));
    return BuiltSegment{.segment = std::move(segment_), .meta = std::move(sections_)};
}

}  // namespace dlog::tiers
