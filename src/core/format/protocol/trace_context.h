/// W3C Trace Context, and its propagation in Kafka request headers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "protocol/api.h"
#include "protocol/writer.h"

namespace dlog::protocol {

/// The name of the HTTP header and record header that carries a trace context.
inline constexpr std::string_view kTraceparent = "traceparent";
/// DLog's tagged field in the request header, which carries the traceparent string. Kafka numbers
/// its tags from 0 and skips unknown ones (KIP-482).
inline constexpr std::uint32_t kTraceparentTag = 10'000;

/// A span of a sampled trace. Neither id is zero.
struct TraceContext {
    std::uint64_t trace_high = 0;
    std::uint64_t trace_low = 0;
    std::uint64_t span = 0;

    bool operator==(const TraceContext&) const = default;
};

/// Returns nothing if the text is malformed, or its trace is not sampled (Trace Context §3.2).
[[nodiscard]] std::optional<TraceContext> parse_traceparent(std::string_view text);
[[nodiscard]] std::string traceparent_text(const TraceContext& context);

/// Like `encode_request_header`, but adds the trace context if the version is flexible.
void encode_traced_header(Writer& writer, ApiKey key, std::int16_t version,
                          std::int32_t correlation_id, const std::optional<std::string>& client_id,
                          const TraceContext& context);
/// `tags` is the tagged fields section of a request header, starting at the field count.
[[nodiscard]] std::optional<TraceContext> find_trace_context(ByteView tags);

}  // namespace dlog::protocol
