#include "partition/byte_rate.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::partition {

void ByteRate::set(double bytes_per_second) {
    DLOG_ASSERT(bytes_per_second > 0);
    const std::lock_guard lock(mutex_);
    // Raising the rate cancels the wait accumulated at the lower rate.
    if (bytes_per_second > bytes_per_second_) paid_at_ = {};
    bytes_per_second_ = bytes_per_second;
}

Instant ByteRate::spend(Instant now, std::uint64_t size_bytes) {
    const std::lock_guard lock(mutex_);
    if (bytes_per_second_ > kMax) return now;
    // One call adds at most an hour of waiting, whatever the rate.
    const double debt_s = std::min(static_cast<double>(size_bytes) / bytes_per_second_, 3600.0);
    paid_at_ = std::max(now, paid_at_) + Duration{static_cast<std::int64_t>(debt_s * 1e9)};
    return paid_at_;
}

}  // namespace dlog::partition
