/// The errors of counters, generators and leases.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <utility>

#include "base/sqlstate.h"

namespace dlog::primitives {

/// These numbers are sent on the wire. 0 means that there is no such error.
enum class ErrorKind : std::int8_t {
    kInvalid = 1,
    kInvalidRange = 2,
    kOverflow = 3,
    kClockBehind = 4,
    kDuplicateGenerator = 5,
    kLeaseHeld = 6,
    kLeaseExpired = 7,
    kLimitExceeded = 8,
    kDiskFull = 9,
};

struct Error {
    ErrorKind kind = ErrorKind::kInvalid;
    /// One sentence without a full stop.
    std::string message;
};

template <class T>
using Result = std::expected<T, Error>;

[[nodiscard]] inline std::unexpected<Error> fail(ErrorKind kind, std::string message) {
    return std::unexpected(Error{kind, std::move(message)});
}

/// PostgreSQL has no condition for three of the kinds, so they get subclasses of class 55.
[[nodiscard]] constexpr const char* sqlstate_of(ErrorKind kind) {
    switch (kind) {
        case ErrorKind::kInvalid:
            return sqlstate::kInvalidParameterValue;
        case ErrorKind::kInvalidRange:
            return sqlstate::kNumericValueOutOfRange;
        case ErrorKind::kOverflow:
            return sqlstate::kSequenceGeneratorLimitExceeded;
        case ErrorKind::kClockBehind:
            return "55D01";
        case ErrorKind::kDuplicateGenerator:
            return "55D02";
        case ErrorKind::kLeaseHeld:
            return sqlstate::kLockNotAvailable;
        case ErrorKind::kLeaseExpired:
            return "55D03";
        case ErrorKind::kLimitExceeded:
            return sqlstate::kProgramLimitExceeded;
        case ErrorKind::kDiskFull:
            return sqlstate::kDiskFull;
    }
    return sqlstate::kInternalError;
}

}  // namespace dlog::primitives
