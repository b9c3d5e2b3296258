/// Converts between hybrid timestamps and the milliseconds in which users name times.
#pragma once

#include "base/hybrid_time.h"
#include "base/time.h"

namespace dlog {

/// Returns the millisecond that contains `time`.
[[nodiscard]] constexpr Timestamp timestamp_of(HybridTime time) {
    return Timestamp{time.value / milliseconds(1).ns};
}

/// Returns the last nanosecond of the millisecond, or kHybridTimeMax if that is earlier.
[[nodiscard]] constexpr HybridTime last_hybrid_time_in(Timestamp time) {
    if (time >= timestamp_of(kHybridTimeMax)) return kHybridTimeMax;
    return HybridTime(milliseconds(time.ms + 1).ns - 1);
}

}  // namespace dlog
