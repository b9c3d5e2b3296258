/// The deadline for unit tests that wait on a real clock.
#pragma once

namespace dlog {

/// Long enough for a busy machine. A passing test never waits this long.
inline constexpr int kTestDeadlineMs = 90'000;

}  // namespace dlog
