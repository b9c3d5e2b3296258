/// The header of a Kafka record batch (magic 2): field layout, parsing, CRC verification and
/// in-place updates. docs/formats/record-batch.md describes every byte.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "codec/compression.h"
#include "record/error.h"

namespace dlog::record {

using codec::Compression;

// Positions of the header's fields, all big-endian.
inline constexpr std::size_t kBaseOffsetAt = 0;
inline constexpr std::size_t kBatchLengthAt = 8;
inline constexpr std::size_t kLeaderEpochAt = 12;
inline constexpr std::size_t kMagicAt = 16;
inline constexpr std::size_t kCrcAt = 17;
inline constexpr std::size_t kAttributesAt = 21;
inline constexpr std::size_t kLastOffsetDeltaAt = 23;
inline constexpr std::size_t kBaseTimestampAt = 27;
inline constexpr std::size_t kMaxTimestampAt = 35;
inline constexpr std::size_t kProducerIdAt = 43;
inline constexpr std::size_t kProducerEpochAt = 51;
inline constexpr std::size_t kBaseSequenceAt = 53;
inline constexpr std::size_t kRecordCountAt = 57;
inline constexpr std::size_t kBatchHeaderSize = 61;

/// The base offset and the length field itself, which `batch_length` does not count.
inline constexpr std::size_t kLogOverhead = 12;
/// A hard limit on new batches, regardless of topic settings, because replication sends whole
/// batches.
inline constexpr std::size_t kBatchBytesMax = std::size_t{100} << 20;
/// The CRC covers everything from here to the batch's end.
inline constexpr std::size_t kCrcCoversFrom = kAttributesAt;
/// The minimum size of a record: length, attributes, two deltas, key length, value length and
/// header count.
inline constexpr std::size_t kRecordBytesMin = 7;

inline constexpr std::uint16_t kCompressionMask = 0x07;
inline constexpr std::uint16_t kLogAppendTimeBit = 0x08;
inline constexpr std::uint16_t kTransactionalBit = 0x10;
inline constexpr std::uint16_t kControlBit = 0x20;
inline constexpr std::uint16_t kDeleteHorizonBit = 0x40;
/// This attribute bit marks a placeholder batch (header without records; see builder.h). Kafka does
/// not use the bit, and clients never see it.
inline constexpr std::uint16_t kPlaceholderBit = 0x8000;

inline constexpr std::int8_t kMagic = 2;
inline constexpr ProducerEpoch kNoProducerEpoch{-1};
inline constexpr std::int32_t kNoSequence = -1;

/// Returns `sequence + delta`, wrapping from INT32_MAX to 0 like Kafka's sequence numbers. Both
/// arguments must be non-negative.
[[nodiscard]] constexpr std::int32_t advance_sequence(std::int32_t sequence, std::int32_t delta) {
    return static_cast<std::int32_t>(
        (static_cast<std::uint32_t>(sequence) + static_cast<std::uint32_t>(delta)) & 0x7fff'ffffU);
}

struct BatchHeader {
    Offset base_offset;
    std::int32_t batch_length = 0;  ///< bytes after the length field
    LeaderEpoch leader_epoch;
    std::int8_t magic = 0;
    std::uint32_t crc = 0;
    std::uint16_t attributes = 0;
    std::int32_t last_offset_delta = 0;
    Timestamp base_timestamp;
    Timestamp max_timestamp;
    ProducerId producer_id;
    ProducerEpoch producer_epoch;
    std::int32_t base_sequence = 0;
    std::int32_t record_count = 0;

    /// The size of the whole batch, including the header.
    [[nodiscard]] std::size_t size_bytes() const {
        return static_cast<std::size_t>(batch_length) + kLogOverhead;
    }
    /// Wraps on overflow, because the base offset is not covered by the CRC and may be corrupt.
    [[nodiscard]] Offset last_offset() const { return offset_at(last_offset_delta); }
    [[nodiscard]] Offset offset_at(std::int32_t delta) const {
        return Offset(static_cast<std::int64_t>(static_cast<std::uint64_t>(base_offset.value) +
                                                static_cast<std::uint64_t>(delta)));
    }
    [[nodiscard]] Offset next_offset() const {
        return Offset(
            static_cast<std::int64_t>(static_cast<std::uint64_t>(last_offset().value) + 1));
    }
    /// Always a valid codec, because read_batch_header rejects unknown ids.
    [[nodiscard]] Compression compression() const {
        return static_cast<Compression>(attributes & kCompressionMask);
    }
    [[nodiscard]] bool is_compressed() const { return (attributes & kCompressionMask) != 0; }
    [[nodiscard]] bool has_log_append_time() const { return (attributes & kLogAppendTimeBit) != 0; }
    [[nodiscard]] bool is_transactional() const { return (attributes & kTransactionalBit) != 0; }
    [[nodiscard]] bool is_control() const { return (attributes & kControlBit) != 0; }
    [[nodiscard]] bool has_delete_horizon() const { return (attributes & kDeleteHorizonBit) != 0; }
    [[nodiscard]] bool is_placeholder() const { return (attributes & kPlaceholderBit) != 0; }
    [[nodiscard]] bool has_producer() const { return producer_id.value >= 0; }
    /// The sequence number of the last record, or kNoSequence if the batch has no sequence.
    [[nodiscard]] std::int32_t last_sequence() const {
        return base_sequence < 0 ? kNoSequence : advance_sequence(base_sequence, last_offset_delta);
    }
};

/// Parses the header at the start of `bytes`, which may be longer or shorter than the batch. Checks
/// only the structure: at least 61 bytes, a length of at least 49, magic 2, a known codec, and a
/// non-negative record count and last offset delta. The caller must use size_bytes() to check that
/// the whole batch is present.
[[nodiscard]] Result<BatchHeader> read_batch_header(ByteView bytes);

/// Returns the size of the batch at the start of `bytes`, from its length field alone. Fails with
/// kTruncated if there are fewer than 12 bytes.
[[nodiscard]] Result<std::size_t> read_batch_size(ByteView bytes);

/// `batch` must be one whole batch with a valid header.
[[nodiscard]] Result<void> verify_crc(ByteView batch);

// In-place updates of one whole batch.

/// The fields that these two functions set are not covered by the CRC.
void set_base_offset(MutableBytes batch, Offset offset);
void set_leader_epoch(MutableBytes batch, LeaderEpoch epoch);
/// Sets the timestamp type to LogAppendTime and the max timestamp to `now`, and updates the CRC.
/// Readers then ignore the per-record timestamps.
void set_log_append_time(MutableBytes batch, Timestamp now);
/// Corrects a max timestamp that validate_for_produce found to be wrong, and updates the CRC.
void set_max_timestamp(MutableBytes batch, Timestamp max_timestamp);

/// Iterates over the consecutive batches in a `records` field or a range of a log.
class BatchSplitter {
  public:
    explicit BatchSplitter(ByteView records) : rest_(records) {}

    /// A whole batch and its parsed header. next() returns nothing at the end, and kTruncated for a
    /// partial batch, which is normal at the end of a fetch response. After an error, rest() starts
    /// at the failing batch.
    struct Item {
        ByteView bytes;
        BatchHeader header;
    };
    [[nodiscard]] Result<std::optional<Item>> next();
    [[nodiscard]] ByteView rest() const { return rest_; }

  private:
    ByteView rest_;
};

}  // namespace dlog::record
