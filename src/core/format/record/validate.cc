/// Validates a produced batch: first the header, then every record, either in place or through a
/// sliding window over the decompressed stream.
#include "record/validate.h"

#include <algorithm>
#include <cstring>
#include <vector>

#include "base/assert.h"
#include "base/result.h"
#include "codec/java_limits.h"
#include "codec/varint.h"
#include "record/codec_error.h"
#include "record/expectation.h"
#include "record/record_format.h"
#include "record/record_walk.h"

namespace dlog::record {

namespace {

/// Validates uncompressed records, which must fill `records` exactly.
Result<void> walk_in_place(ByteView records, std::int32_t count, Tally& tally) {
    if (static_cast<std::size_t>(count) > records.size() / kRecordBytesMin) {
        return unexpected(Error::kBadCount);
    }
    const std::uint8_t* const end = records.data() + records.size();
    DLOG_TRY_ASSIGN(const std::uint8_t* at, walk_records(records.data(), end, count, tally));
    if (tally.record_count() == count && at == end) return {};
    if (tally.record_count() == count || at == end) return unexpected(Error::kBadCount);
    return unexpected(Error::kCorruptRecord);
}

/// A window that slides over a decompressed stream.
class SlidingWindow {
  public:
    SlidingWindow(codec::Decompressor& decompressor, MutableBytes memory)
        : decompressor_(decompressor), memory_(memory) {}

    /// The buffered bytes that have not been consumed.
    [[nodiscard]] ByteView bytes() const { return memory_.subspan(begin_, end_ - begin_); }
    /// The total number of bytes decompressed so far.
    [[nodiscard]] std::size_t stream_bytes() const { return stream_bytes_; }
    [[nodiscard]] std::size_t capacity() const { return memory_.size(); }

    void consume(std::size_t length) {
        DLOG_ASSERT(length <= end_ - begin_, length, begin_, end_);
        begin_ += length;
    }

    /// Reads until `length` bytes (at most the window size) are buffered or the stream ends.
    Result<void> want(std::size_t length) {
        DLOG_ASSERT(length <= memory_.size(), length);
        if (end_ - begin_ >= length || is_at_end_) return {};
        std::memmove(memory_.data(), memory_.data() + begin_, end_ - begin_);
        end_ -= begin_;
        begin_ = 0;
        const MutableBytes room = memory_.subspan(end_);
        const codec::Result<std::size_t> read = decompressor_.read(room);
        if (!read) return unexpected(from_codec(read.error()));
        end_ += *read;
        stream_bytes_ += *read;
        is_at_end_ = *read < room.size();
        return {};
    }

    /// Skips `length` bytes, which may exceed the window. Fails with kCorruptRecord if the stream
    /// ends first.
    Result<void> skip(std::size_t length) {
        while (length > end_ - begin_) {
            length -= end_ - begin_;
            begin_ = end_;
            DLOG_TRY(want(1));
            if (begin_ == end_) return unexpected(Error::kCorruptRecord);
        }
        begin_ += length;
        return {};
    }

  private:
    codec::Decompressor& decompressor_;
    MutableBytes memory_;
    std::size_t begin_ = 0;
    std::size_t end_ = 0;
    std::size_t stream_bytes_ = 0;
    bool is_at_end_ = false;
};

/// The size of the record at the start of `bytes`, including its length prefix.
Result<std::size_t> record_size(ByteView bytes) {
    std::int32_t size = 0;
    const std::uint8_t* body = codec::read_varint(bytes.data(), bytes.data() + bytes.size(), size);
    if (body == nullptr || size < 0) return unexpected(Error::kCorruptRecord);
    return static_cast<std::size_t>(body - bytes.data()) + static_cast<std::size_t>(size);
}

/// Validates a record that is larger than the window, field by field.
class LargeRecord {
  public:
    explicit LargeRecord(SlidingWindow& window) : window_(window) {}

    Result<void> walk(Tally& tally) {
        std::int32_t size = 0;
        DLOG_TRY(read(codec::read_varint, size));
        if (size < 0) return unexpected(Error::kCorruptRecord);
        left_ = static_cast<std::size_t>(size);
        RecordFields fields;
        DLOG_TRY(skip(1));
        DLOG_TRY(read(codec::read_varlong, fields.timestamp_delta));
        DLOG_TRY(read(codec::read_varint, fields.offset_delta));
        DLOG_TRY(skip_sized(fields.key_size));
        DLOG_TRY(skip_sized(fields.value_size));
        DLOG_TRY(read(codec::read_varint, fields.header_count));
        if (fields.header_count < 0) return unexpected(Error::kCorruptRecord);
        for (std::int32_t index = 0; index < fields.header_count; ++index) {
            index += skip_whole_headers(fields.header_count - index - 1, fields);
            std::int32_t key_size = 0;
            std::int32_t value_size = 0;
            DLOG_TRY(read(codec::read_varint, key_size));
            if (key_size < 0) return unexpected(Error::kCorruptRecord);
            DLOG_TRY(window_.want(kExpectHeader.size()));
            const auto key_bytes = static_cast<std::size_t>(key_size);
            if (key_bytes == kExpectHeader.size() && window_.bytes().size() >= key_bytes &&
                is_expect_header(window_.bytes().first(key_bytes))) {
                fields.is_conditional = true;
            }
            DLOG_TRY(skip(key_bytes));
            DLOG_TRY(skip_sized(value_size));
        }
        if (left_ != 0) return unexpected(Error::kCorruptRecord);
        return tally.add(fields, nullptr);
    }

  private:
    /// Skips up to `count` fully buffered headers, several times faster than field by field.
    /// Returns the number skipped.
    std::int32_t skip_whole_headers(std::int32_t count, RecordFields& fields) {
        const std::uint8_t* const begin = window_.bytes().data();
        const std::uint8_t* const end = begin + std::min(window_.bytes().size(), left_);
        const std::uint8_t* at = begin;
        std::int32_t skipped = 0;
        for (; skipped < count; ++skipped) {
            const std::uint8_t* bytes = nullptr;
            std::int32_t size = 0;
            const std::uint8_t* next = record::skip_sized(at, end, bytes, size);
            if (next == nullptr || size < 0) break;
            if (is_expect_header({bytes, static_cast<std::size_t>(size)}))
                fields.is_conditional = true;
            next = record::skip_sized(next, end, bytes, size);
            if (next == nullptr) break;
            at = next;
        }
        window_.consume(static_cast<std::size_t>(at - begin));
        left_ -= static_cast<std::size_t>(at - begin);
        return skipped;
    }

    template <class Reader, class Value>
    Result<void> read(Reader reader, Value& value) {
        DLOG_TRY(window_.want(codec::kVarlongBytesMax));
        const ByteView bytes = window_.bytes().first(std::min(window_.bytes().size(), left_));
        const std::uint8_t* after = reader(bytes.data(), bytes.data() + bytes.size(), value);
        if (after == nullptr) return unexpected(Error::kCorruptRecord);
        const auto length = static_cast<std::size_t>(after - bytes.data());
        window_.consume(length);
        left_ -= length;
        return {};
    }

    Result<void> skip(std::size_t length) {
        if (length > left_) return unexpected(Error::kCorruptRecord);
        left_ -= length;
        return window_.skip(length);
    }

    Result<void> skip_sized(std::int32_t& size) {
        DLOG_TRY(read(codec::read_varint, size));
        return size <= 0 ? Result<void>{} : skip(static_cast<std::size_t>(size));
    }

    SlidingWindow& window_;
    // Bytes left in the length prefix, then in the body.
    std::size_t left_ = codec::kVarintBytesMax;
};

/// Assembles a record that is larger than the window for the observer. Memory grows with the bytes
/// actually received, not with the declared size.
Result<void> walk_whole(SlidingWindow& window, std::size_t record_bytes, std::int32_t count,
                        Tally& tally) {
    std::vector<std::uint8_t> record;
    while (record.size() < record_bytes) {
        DLOG_TRY(window.want(1));
        const ByteView bytes = window.bytes();
        if (bytes.empty()) return unexpected(Error::kCorruptRecord);
        const std::size_t taken = std::min(bytes.size(), record_bytes - record.size());
        record.insert(record.end(), bytes.begin(),
                      bytes.begin() + static_cast<std::ptrdiff_t>(taken));
        window.consume(taken);
    }
    const std::uint8_t* const end = record.data() + record.size();
    DLOG_TRY_ASSIGN(const std::uint8_t* at, walk_records(record.data(), end, count, tally));
    DLOG_ASSERT(at == end);
    return {};
}

/// Validates compressed records, which must fill the decompressed stream exactly.
Result<void> walk_stream(SlidingWindow& window, std::int32_t count, Tally& tally) {
    while (true) {
        const ByteView bytes = window.bytes();
        DLOG_TRY_ASSIGN(const std::uint8_t* at,
                        walk_records(bytes.data(), bytes.data() + bytes.size(), count, tally));
        window.consume(static_cast<std::size_t>(at - bytes.data()));
        if (tally.record_count() == count) break;
        // The next record is only partly buffered: read the rest, or process it in chunks.
        DLOG_TRY(window.want(codec::kVarintBytesMax));
        if (window.bytes().empty()) return unexpected(Error::kBadCount);
        DLOG_TRY_ASSIGN(const std::size_t record_bytes, record_size(window.bytes()));
        if (record_bytes > window.capacity() && tally.has_observer()) {
            DLOG_TRY(walk_whole(window, record_bytes, count, tally));
        } else if (record_bytes > window.capacity()) {
            DLOG_TRY(LargeRecord(window).walk(tally));
        } else {
            DLOG_TRY(window.want(record_bytes));
            if (window.bytes().size() < record_bytes) return unexpected(Error::kCorruptRecord);
        }
    }
    // Reading past the last record lets the codec check its trailer.
    DLOG_TRY(window.want(1));
    if (!window.bytes().empty()) return unexpected(Error::kBadCount);
    return {};
}

Result<std::size_t> walk_compressed(ByteView records, const BatchHeader& header,
                                    const ProduceLimits& limits, codec::Decompressor& decompressor,
                                    Tally& tally) {
    const auto started =
        decompressor.start(header.compression(), records, limits.decompressed_bytes_max);
    if (!started) return unexpected(from_codec(started.error()));
    // A stack buffer avoids a per-batch allocation. It fits a typical client's LZ4 block.
    std::uint8_t memory[64 * 1024];
    SlidingWindow window(decompressor, memory);
    DLOG_TRY(walk_stream(window, header.record_count, tally));
    if (!codec::is_readable_by_java(header.compression(), records)) {
        return unexpected(Error::kUnreadableByJava);
    }
    return window.stream_bytes();
}

/// Applies the header rules of Kafka's LogValidator.validateBatch, plus three more: no negative
/// producer epoch, no transaction without a producer, and no delete horizon.
Result<void> check_produced_header(const BatchHeader& header) {
    if (header.is_control()) return unexpected(Error::kControlBatch);
    if (header.has_log_append_time()) return unexpected(Error::kBadTimestampType);
    if (header.has_delete_horizon() || header.is_placeholder()) {
        return unexpected(Error::kBadAttributes);
    }
    if (header.record_count == 0 || header.record_count - 1 != header.last_offset_delta) {
        return unexpected(Error::kBadCount);
    }
    if (header.has_producer()) {
        if (header.base_sequence < 0 || header.producer_epoch.value < 0) {
            return unexpected(Error::kBadProducer);
        }
    } else if (header.is_transactional()) {
        return unexpected(Error::kBadProducer);
    }
    return {};
}

}  // namespace

Result<CheckedBatch> validate_for_produce(ByteView batch, const ProduceLimits& limits,
                                          codec::Decompressor& decompressor,
                                          RecordObserver* observer) {
    DLOG_TRY_ASSIGN(const BatchHeader header, read_batch_header(batch));
    if (header.size_bytes() > std::min(limits.batch_bytes_max, kBatchBytesMax)) {
        return unexpected(Error::kTooLarge);
    }
    if (header.size_bytes() > batch.size()) return unexpected(Error::kTruncated);
    if (header.size_bytes() < batch.size()) return unexpected(Error::kBadLength);
    DLOG_TRY(verify_crc(batch));
    DLOG_TRY(check_produced_header(header));

    const ByteView records = batch.subspan(kBatchHeaderSize);
    Tally tally(header, observer);
    std::size_t records_bytes = records.size();
    if (header.is_compressed()) {
        DLOG_TRY_ASSIGN(records_bytes,
                        walk_compressed(records, header, limits, decompressor, tally));
    } else {
        DLOG_TRY(walk_in_place(records, header.record_count, tally));
    }
    return CheckedBatch{.header = header,
                        .min_timestamp = tally.min_timestamp(),
                        .max_timestamp = tally.max_timestamp(),
                        .records_bytes = records_bytes,
                        .has_all_keys = tally.has_all_keys(),
                        .is_conditional = tally.is_conditional()};
}

}  // namespace dlog::record
