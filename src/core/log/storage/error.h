/// Errors of the log. Where one applies, the comment names the corresponding Kafka error code.
#pragma once

#include <cstdint>
#include <expected>
#include <string_view>

#include "base/result.h"

namespace dlog::storage {

enum class Error : std::uint8_t {
    kOffsetOutOfRange,      ///< below the log start or above the log end: OFFSET_OUT_OF_RANGE
    kOutOfOrderSequence,    ///< a gap in a producer's sequence: OUT_OF_ORDER_SEQUENCE_NUMBER
    kInvalidProducerEpoch,  ///< a newer epoch of the producer has written: INVALID_PRODUCER_EPOCH
    kFencedCoordinator,     ///< a newer coordinator wrote a marker: TRANSACTION_COORDINATOR_FENCED
    kInvalidTransactionState,  ///< non-transactional batch in a transaction: INVALID_TXN_STATE
    kBatchTooLarge,            ///< larger than segment.bytes: RECORD_LIST_TOO_LARGE
    kBadBatch,                 ///< not one whole record batch: CORRUPT_MESSAGE
    kBadMagic,                 ///< the file has the wrong magic number
    kBadVersion,               ///< a file of another format
    kBadChecksum,              ///< the file's checksum does not match
    kBadLength,                ///< the file is truncated or too long
    kBadContent,               ///< a file whose fields contradict each other
};

[[nodiscard]] std::string_view error_text(Error error);

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::storage
