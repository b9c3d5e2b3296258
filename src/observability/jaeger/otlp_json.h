/// Traces as OTLP's TracesData in JSON, which version 3 of Jaeger's API answers with.
#pragma once

#include <string>

#include "jaeger/traces.h"

namespace dlog::jaeger {

/// The elements of `resourceSpans` for one trace, with commas between them.
[[nodiscard]] std::string resource_spans_json(const Trace& trace);

}  // namespace dlog::jaeger
