/// The checks that a broker makes before it appends a client's batch.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/time.h"
#include "codec/compression.h"
#include "record/batch.h"
#include "record/error.h"
#include "record/reader.h"

namespace dlog::record {

struct ProduceLimits {
    /// Kafka's default of max.message.bytes.
    std::size_t batch_bytes_max = 1'048'588;
    /// The limit on the decompressed size. It bounds CPU time; codec::Decompressor bounds memory.
    std::size_t decompressed_bytes_max = std::size_t{128} << 20;
};

/// A validated batch, with statistics from its records.
struct CheckedBatch {
    BatchHeader header;
    /// The lowest and highest record timestamps, or kNoTimestamp if no record has one. The caller
    /// checks them against message.timestamp.before.max.ms and after.max.ms, and corrects a wrong
    /// header with set_max_timestamp, as Kafka does (LogValidator.assignOffsetsNonCompressed).
    Timestamp min_timestamp;
    Timestamp max_timestamp;
    /// The size of the records, decompressed.
    std::size_t records_bytes = 0;
    /// Compacted topics reject records without a key.
    bool has_all_keys = true;
    /// True if any record has an expected offset (expectation.h).
    bool is_conditional = false;
};

/// Receives each record during validation. Discard its results unless the whole batch is valid.
class RecordObserver {
  public:
    /// `index` starts at 0. The record's views are valid only during the call.
    virtual void seen(std::int32_t index, const Record& record) = 0;

  protected:
    ~RecordObserver() = default;
};

/// Validates `batch`, which must be exactly one batch: magic, CRC, client-settable attributes,
/// producer fields and record count, and for each record its lengths, headers and offset delta
/// (consecutive from 0). Compressed records are decompressed in chunks. An `observer` makes
/// validation slower and needs each record whole, which may take up to `decompressed_bytes_max`.
[[nodiscard]] Result<CheckedBatch> validate_for_produce(ByteView batch, const ProduceLimits& limits,
                                                        codec::Decompressor& decompressor,
                                                        RecordObserver* observer = nullptr);

}  // namespace dlog::record
