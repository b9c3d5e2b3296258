#include "record/copy.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "codec/java_limits.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/end_marker.h"

namespace dlog::record {

namespace {

/// The maximum offset range of one batch.
constexpr std::int64_t kBatchOffsetsMax = std::int64_t{1} << 31;

Result<void> check_copied_header(const BatchHeader& header) {
    if (header.is_placeholder()) return unexpected(Error::kBadAttributes);
    if (header.record_count - 1 > header.last_offset_delta) return unexpected(Error::kBadCount);
    if (!header.has_producer()) {
        const bool needs_producer = header.is_transactional() || header.is_control();
        return needs_producer ? unexpected(Error::kBadProducer) : Result<void>();
    }
    const bool has_sequence = header.is_control() || header.base_sequence >= 0;
    if (header.producer_epoch.value < 0 || !has_sequence) return unexpected(Error::kBadProducer);
    return {};
}

/// Returns the total size of the keys, values and headers.
Result<std::size_t> check_records(ByteView batch, ReaderScratch& scratch,
                                  RecordObserver* observer) {
    DLOG_TRY_ASSIGN(BatchReader reader, BatchReader::open(batch, scratch));
    const BatchHeader& header = reader.header();
    std::size_t size_bytes = 0;
    std::int64_t next_delta = 0;
    std::int32_t index = 0;
    for (Record record;;) {
        DLOG_TRY_ASSIGN(const bool has_record, reader.next(record));
        if (!has_record) return size_bytes;
        // The base offset is not covered by the CRC, so the difference may wrap.
        const auto delta =
            static_cast<std::int64_t>(static_cast<std::uint64_t>(record.offset.value) -
                                      static_cast<std::uint64_t>(header.base_offset.value));
        if (delta < next_delta || delta > header.last_offset_delta) {
            return unexpected(Error::kBadOffsets);
        }
        next_delta = delta + 1;
        if (observer != nullptr) observer->seen(index++, record);
        size_bytes += kRecordBytesMin + record.key.value_or(ByteView()).size() +
                      record.value.value_or(ByteView()).size() + record.headers.bytes().size();
    }
}

void fill(BatchRun& run, Offset from, Offset to) {
    while (from < to) {
        const Offset next = from + std::min(to.since(from), kBatchOffsetsMax);
        Buffer batch = make_empty_batch(from, next, kNoEpoch);
        const auto header = read_batch_header(batch.view());
        DLOG_ASSERT(header.has_value() && header->next_offset() == next, from, next);
        run.push_back({std::move(batch), *header});
        from = next;
    }
}

}  // namespace

Result<std::size_t> validate_for_copy(ByteView batch, ReaderScratch& scratch,
                                      RecordObserver* observer) {
    DLOG_TRY_ASSIGN(const BatchHeader header, read_batch_header(batch));
    if (header.size_bytes() > kBatchBytesMax) return unexpected(Error::kTooLarge);
    if (header.size_bytes() > batch.size()) return unexpected(Error::kTruncated);
    if (header.size_bytes() < batch.size()) return unexpected(Error::kBadLength);
    DLOG_TRY(verify_crc(batch));
    DLOG_TRY(check_copied_header(header));
    DLOG_TRY_ASSIGN(const std::size_t size_bytes,
                    check_records(batch, scratch, header.is_control() ? nullptr : observer));
    if (header.record_count == 0) return size_bytes;
    if (header.is_control()) DLOG_TRY(read_end_marker(batch));
    if (!codec::is_readable_by_java(header.compression(), batch.subspan(kBatchHeaderSize))) {
        return unexpected(Error::kUnreadableByJava);
    }
    return size_bytes;
}

Result<BatchRun> split_copy(Buffer bytes, Offset from, Offset to) {
    if (from < Offset{0} || to < from || to.since(from) > kCopiedOffsetsMax) {
        return unexpected(Error::kBadOffsets);
    }
    BatchRun run;
    Offset next = from;
    for (BatchSplitter batches(bytes.view());;) {
        DLOG_TRY_ASSIGN(const auto item, batches.next());
        if (!item) break;
        const BatchHeader& header = item->header;
        const bool is_inside = header.base_offset >= Offset{0} && header.base_offset < to &&
                               header.last_offset_delta < to.since(header.base_offset);
        if (!is_inside || header.next_offset() <= next) return unexpected(Error::kBadOffsets);
        if (header.base_offset < next) {
            // Compaction can merge batches, so this one may cover offsets that were already copied.
            if (next > from || header.record_count > 0) return unexpected(Error::kBadOffsets);
            fill(run, next, header.next_offset());
        } else {
            fill(run, next, header.base_offset);
            run.push_back({bytes.slice_of(item->bytes), header});
        }
        next = header.next_offset();
    }
    fill(run, next, to);
    return run;
}

}  // namespace dlog::record
