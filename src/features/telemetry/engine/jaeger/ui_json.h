/// Serializes traces as JSON for Jaeger's UI. OTLP spans are mapped according to the OpenTelemetry
/// specification ("Transformation to Jaeger"), and ordered as in Jaeger 1.75.
#pragma once

#include <string>
#include <string_view>

#include "telemetry/engine/jaeger/traces.h"

namespace dlog::jaeger {

/// Jaeger omits the upper half of a trace ID if it is zero.
[[nodiscard]] std::string_view short_trace_id(std::string_view id);

[[nodiscard]] std::string ui_json(const Trace& trace);

}  // namespace dlog::jaeger
