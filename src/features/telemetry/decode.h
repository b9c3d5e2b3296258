/// Decodes OTLP and Prometheus remote write requests, and encodes OTLP responses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "codec/compression.h"
#include "telemetry/intake.h"
#include "telemetry/tables.h"

namespace dlog::telemetry {

/// The maximum request size after decompression.
inline constexpr std::size_t kRequestBytesMax = 32 << 20;

enum class Format : std::uint8_t { kOtlp, kOtlpJson, kRemoteWrite1, kRemoteWrite2 };

struct Request {
    Table signal = Table::kTraces;  ///< traces, metrics or logs
    Format format = Format::kOtlp;
    /// Snappy data may be a single raw block or a stream in the snappy framing format.
    codec::Compression compression = codec::Compression::kNone;
    std::string_view body;
};

/// The reason why a whole request is rejected. A retry would fail again.
struct Rejection {
    bool is_too_large = false;
    std::string sentence;
};

[[nodiscard]] std::expected<Outcome, Rejection> decode(const Request& request, const Rules& rules);

/// Encodes an Export…ServiceResponse, with a partial success if any item was dropped or trimmed.
[[nodiscard]] std::string otlp_response(const Request& request, const Outcome& outcome);
/// Encodes a google.rpc.Status, the body of an HTTP error response.
[[nodiscard]] std::string otlp_status(Format format, std::string_view message);

}  // namespace dlog::telemetry
