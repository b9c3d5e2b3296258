/// OTLP in JSON, as protobuf (OTLP's specification, "JSON Protobuf Encoding").
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "telemetry/tables.h"

namespace dlog::telemetry {

/// Returns the same request in protobuf, without the members that no decoder reads. `signal` is
/// the table of traces, metrics or logs. The error is a sentence for the sender.
[[nodiscard]] std::expected<std::string, std::string> protobuf_of_json(Table signal,
                                                                       std::string_view json);

}  // namespace dlog::telemetry
