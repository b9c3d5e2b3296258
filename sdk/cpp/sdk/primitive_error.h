/// Converts the errors of `primitives/` to public ones.
#pragma once

#include "dlog/result.h"
#include "primitives/error.h"
#include "sdk/convert.h"

namespace dlog::sdk {

[[nodiscard]] inline std::unexpected<Error> unexpected_of(const primitives::Error& error) {
    using From = primitives::ErrorKind;
    constexpr std::pair<From, ErrorKind> kKinds[] = {
        {From::kInvalidRange, ErrorKind::kInvalidRange},
        {From::kOverflow, ErrorKind::kOverflow},
        {From::kClockBehind, ErrorKind::kClockBehind},
        {From::kDuplicateGenerator, ErrorKind::kDuplicateGenerator},
        {From::kLeaseHeld, ErrorKind::kLeaseHeld},
        {From::kLeaseExpired, ErrorKind::kLeaseExpired},
        {From::kLimitExceeded, ErrorKind::kLimitExceeded},
        {From::kDiskFull, ErrorKind::kDiskFull}};
    for (const auto& [from, kind] : kKinds) {
        if (from == error.kind) return std::unexpected(error_of(kind, error.message));
    }
    return std::unexpected(error_of(ErrorKind::kBadRequest, error.message));
}

}  // namespace dlog::sdk
