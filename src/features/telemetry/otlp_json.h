/// Transcodes OTLP/JSON to protobuf (OTLP specification, "JSON Protobuf Encoding").
#pragma once

#include <expected>
#include <string>
#include <string_view>

#include "telemetry/tables.h"

namespace dlog::telemetry {

/// Returns the request as protobuf, without the fields that no decoder reads. `signal` selects
/// traces, metrics or logs. The error is a message for the sender.
[[nodiscard]] std::expected<std::string, std::string> protobuf_of_json(Table signal,
                                                                       std::string_view json);

}  // namespace dlog::telemetry
