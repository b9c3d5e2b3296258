/// Builds record batches, and rebuilds a batch with another codec.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "codec/compression.h"
#include "record/batch.h"
#include "record/error.h"
#include "record/reader.h"

namespace dlog::record {

/// The batch header fields that are not derived from the records.
struct BatchSpec {
    Offset base_offset{0};
    LeaderEpoch leader_epoch = kNoEpoch;
    Compression compression = Compression::kNone;
    std::optional<int> level;  ///< unset selects the codec's default
    ProducerId producer_id = kNoProducer;
    ProducerEpoch producer_epoch = kNoProducerEpoch;
    std::int32_t base_sequence = kNoSequence;
    bool is_transactional = false;
    bool is_control = false;
    /// If set, the batch has the type LogAppendTime with this time.
    std::optional<Timestamp> log_append_time;
};

/// Collects records and builds one batch of them. The first record's timestamp is the base
/// timestamp.
class BatchBuilder {
  public:
    explicit BatchBuilder(const BatchSpec& spec) : spec_(spec) {}

    void append(Timestamp timestamp, std::optional<ByteView> key, std::optional<ByteView> value,
                std::span<const RecordHeader> headers = {});
    [[nodiscard]] std::int32_t record_count() const { return record_count_; }
    /// The uncompressed size of the batch so far.
    [[nodiscard]] std::size_t size_bytes() const { return used_; }

    /// Preallocates space for an uncompressed batch of this size.
    void reserve(std::size_t size_bytes);
    /// Overrides the spec's producer id, producer epoch and base sequence.
    void set_producer(ProducerId id, ProducerEpoch epoch, std::int32_t base_sequence);

    /// Returns the batch and resets the builder. Requires at least one record.
    [[nodiscard]] Result<Buffer> build();

  private:
    BatchSpec spec_;
    Buffer block_;  ///< Space for the header, followed by the records so far.
    std::size_t used_ = kBatchHeaderSize;
    Timestamp base_timestamp_ = kNoTimestamp;
    Timestamp max_timestamp_ = kNoTimestamp;
    std::int32_t record_count_ = 0;
};

/// Recompresses a batch with `target`, to implement the broker's compression.type. Offsets, epochs,
/// timestamps, producer fields and record bytes are preserved. `batch` must be whole and validated.
[[nodiscard]] Result<Buffer> recompress(ByteView batch, Compression target,
                                        std::optional<int> level, ReaderScratch& scratch);

/// Builds a compacted batch that keeps only `records` from the batch with `header`. The offset
/// range, epochs, producer and codec are preserved, and the max timestamp is recomputed. With no
/// records, the result is a bare header without timestamps. A `delete_horizon` replaces the base
/// timestamp and sets its attribute bit (KIP-534).
[[nodiscard]] Result<Buffer> rebuild(const BatchHeader& header, std::span<const Record> records,
                                     std::optional<Timestamp> delete_horizon);

/// Builds a batch with no records, producer or timestamp that covers the offsets [first, next). The
/// range may have at most 2^31 offsets.
[[nodiscard]] Buffer make_empty_batch(Offset first, Offset next, LeaderEpoch epoch);

/// Converts whole batches to placeholder batches (headers without records), for a log whose records
/// are stored on other replicas. All header fields are preserved except the size and the CRC.
/// Control batches keep their record, because every replica must know each transaction's outcome.
[[nodiscard]] Result<Buffer> placeholders_of(ByteView batches);

}  // namespace dlog::record
