/// Parses the headers of telemetry requests, and builds the responses. Performs no I/O.
#pragma once

#include <cstdint>
#include <expected>

#include "http/response.h"
#include "http/server.h"
#include "telemetry/decode.h"
#include "telemetry/intake.h"
#include "telemetry/tables.h"

namespace dlog::otlp {

enum class Protocol : std::uint8_t { kOtlpHttp, kOtlpGrpc, kRemoteWrite };

/// The protocol and the signal (traces, metrics or logs) that a URL path selects.
struct Entry {
    Protocol protocol;
    telemetry::Table signal;
};

/// The result points into the body of `request`. The error is a plain text error response.
[[nodiscard]] std::expected<telemetry::Request, http::Response> read_request(
    Entry entry, const http::Request& request);

/// Builds the response to a request whose rows were written.
[[nodiscard]] http::Response answer_of(const telemetry::Request& request,
                                       const telemetry::Outcome& outcome);

/// Converts a plain text error response to the Status body that OTLP/HTTP requires.
[[nodiscard]] http::Response as_status(telemetry::Format format, http::Response rejection);

}  // namespace dlog::otlp
