/// Builds a request's spans from its measured times. Performs no I/O.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/random.h"
#include "kafka/request_trace.h"
#include "telemetry/rows.h"

namespace dlog::observe {

struct SpanOrigin {
    std::string_view resource;  ///< JSON
    /// The wall time at which the node's monotonic clock was 0, in nanoseconds since 1970.
    std::int64_t zero_ns = 0;
};

/// A produce request gets a span for each step; any other request gets a single span. IDs are drawn
/// from `random`.
void add_spans(const kafka::RequestTrace& trace, const SpanOrigin& origin, Random& random,
               telemetry::Rows& rows);

}  // namespace dlog::observe
