/// A nanosecond wall clock for trace spans and logs. The Clock port has only milliseconds.
#pragma once

#include <cstdint>

namespace dlog::reactor {

/// Returns nanoseconds since the Unix epoch. Thread-safe.
[[nodiscard]] std::int64_t unix_ns_now();

}  // namespace dlog::reactor
