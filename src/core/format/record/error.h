/// Record batch errors. Each comment names the Kafka error code that the broker returns.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "base/result.h"

namespace dlog::record {

enum class Error : std::uint8_t {
    kTruncated,      ///< the batch is incomplete: CORRUPT_MESSAGE
    kBadLength,      ///< an invalid length field: CORRUPT_MESSAGE
    kBadCrc,         ///< CORRUPT_MESSAGE
    kOldMagic,       ///< message formats 0 and 1, which Kafka 4 rejects: INVALID_RECORD
    kUnknownMagic,   ///< INVALID_RECORD
    kBadAttributes,  ///< an unknown codec, or bits that a client may not set: INVALID_RECORD
    kBadCount,       ///< the count does not match the records or the offset range: INVALID_RECORD
    /// offset deltas are not consecutive from 0, or batches are not contiguous: INVALID_RECORD
    kBadOffsets,
    kBadProducer,       ///< inconsistent producer id, epoch and sequence: INVALID_RECORD
    kControlBatch,      ///< a client may not write control batches: INVALID_RECORD
    kCorruptRecord,     ///< a record's field lengths do not match its size: INVALID_RECORD
    kBadTimestampType,  ///< a client may not set LogAppendTime: INVALID_TIMESTAMP
    kTooLarge,          ///< exceeds the batch size limit: MESSAGE_TOO_LARGE
    kBadCompression,    ///< the compressed records cannot be read: CORRUPT_MESSAGE
    kUnreadableByJava,  ///< an LZ4 frame that Java consumers reject: INVALID_RECORD
    kBomb,              ///< exceeds the decompressed size limit: MESSAGE_TOO_LARGE
    kNoMemory,          ///< out of memory during decompression: KAFKA_STORAGE_ERROR
};

[[nodiscard]] std::string_view error_text(Error error);

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::record
