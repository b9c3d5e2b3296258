/// The wall clock for spans and log lines. The Clock port has it only in milliseconds.
#pragma once

#include <cstdint>

namespace dlog::reactor {

/// Nanoseconds since 1970. Any thread may call it.
[[nodiscard]] std::int64_t unix_ns_now();

}  // namespace dlog::reactor
