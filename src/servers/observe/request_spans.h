/// Makes the spans of a request from its measured times. Pure.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/random.h"
#include "kafka/request_trace.h"
#include "telemetry/rows.h"

namespace dlog::observe {

struct SpanOrigin {
    std::string_view resource;  ///< JSON
    /// When the node's monotonic clock was 0, in nanoseconds since 1970.
    std::int64_t zero_ns = 0;
};

/// A produce request has a span for each of its steps, and other requests have one. The ids come
/// from `random`.
void add_spans(const kafka::RequestTrace& trace, const SpanOrigin& origin, Random& random,
               telemetry::Rows& rows);

}  // namespace dlog::observe
