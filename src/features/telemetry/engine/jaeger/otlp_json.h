/// Serializes traces as OTLP TracesData in JSON, the response format of Jaeger's API v3.
#pragma once

#include <string>

#include "telemetry/engine/jaeger/traces.h"

namespace dlog::jaeger {

/// Returns the comma-separated elements of `resourceSpans` for one trace.
[[nodiscard]] std::string resource_spans_json(const Trace& trace);

}  // namespace dlog::jaeger
