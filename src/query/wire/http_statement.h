/// How an `HttpStatement` selects record time, and how its session reports warnings.
#pragma once

#include <string_view>

namespace dlog::wire {

/// If the text starts with this statement, the session removes it and runs it first.
inline constexpr std::string_view kRecordTimePrefix = "SET time_travel_by = record_time;";

/// The `http_status` of a chunk that precedes the body, and has one warning per line.
inline constexpr int kWarningsChunk = 299;

}  // namespace dlog::wire
