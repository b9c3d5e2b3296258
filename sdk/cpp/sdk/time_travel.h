/// Formats the time of a time travel query.
#pragma once

#include <string>

#include "dlog/query/column.h"

namespace dlog::sdk {

/// Returns the last microsecond of `time`, so that a time that was taken after a commit includes
/// it.
[[nodiscard]] inline std::string travel_time_sql(TimePoint time) {
    return "make_timestamptz(" + std::to_string(time.ms * 1000 + 999) + ")";
}

}  // namespace dlog::sdk
