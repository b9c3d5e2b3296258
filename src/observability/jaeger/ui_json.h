/// Traces in the JSON of Jaeger's UI. Spans of OTLP are mapped as OpenTelemetry's specification
/// says ("Transformation to Jaeger"), and put in order as Jaeger 1.75 does.
#pragma once

#include <string>
#include <string_view>

#include "jaeger/traces.h"

namespace dlog::jaeger {

/// Jaeger leaves out the first half of an id if it is zero.
[[nodiscard]] std::string_view short_trace_id(std::string_view id);

[[nodiscard]] std::string ui_json(const Trace& trace);

}  // namespace dlog::jaeger
