/// Reads one request of OTLP or of Prometheus' remote write, and writes OTLP's answers.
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

/// For a request after decompression.
inline constexpr std::size_t kRequestBytesMax = 32 << 20;

enum class Format : std::uint8_t { kOtlp, kOtlpJson, kRemoteWrite1, kRemoteWrite2 };

struct Request {
    Table signal = Table::kTraces;  ///< traces, metrics or logs
    Format format = Format::kOtlp;
    /// Snappy is one bare block, or a stream in snappy's framing format.
    codec::Compression compression = codec::Compression::kNone;
    std::string_view body;
};

/// Why nothing of a request is taken. Sending it again would not help.
struct Refusal {
    bool is_too_large = false;
    std::string sentence;
};

[[nodiscard]] std::expected<Outcome, Refusal> decode(const Request& request, const Rules& rules);

/// An Export…ServiceResponse, with a partial success if the outcome has a complaint.
[[nodiscard]] std::string otlp_answer(const Request& request, const Outcome& outcome);
/// A google.rpc.Status, which is the body of a refusal by HTTP.
[[nodiscard]] std::string otlp_status(Format format, std::string_view message);

}  // namespace dlog::telemetry
