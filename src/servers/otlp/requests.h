/// Reads the heads of telemetry's requests, and builds their answers. Pure.
#pragma once

#include <cstdint>
#include <expected>

#include "http/request_head.h"
#include "http/response.h"
#include "http/server.h"
#include "telemetry/decode.h"
#include "telemetry/intake.h"
#include "telemetry/tables.h"

namespace dlog::otlp {

enum class Protocol : std::uint8_t { kOtlpHttp, kOtlpGrpc, kRemoteWrite };

/// The protocol and the signal of a path.
struct Entry {
    Protocol protocol;
    telemetry::Table signal;
};

/// The result views the body of `request`. The error is a refusal in plain text.
[[nodiscard]] std::expected<telemetry::Request, http::Response> read_request(
    Entry entry, const http::Request& request);

/// Answers a request whose rows are written.
[[nodiscard]] http::Response answer_of(const telemetry::Request& request,
                                       const telemetry::Outcome& outcome);

/// Gives a refusal in plain text the body that OTLP by HTTP asks for.
[[nodiscard]] http::Response as_status(telemetry::Format format, http::Response refusal);

}  // namespace dlog::otlp
