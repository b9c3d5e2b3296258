/// The place of a request in its client's trace (W3C Trace Context), and its way in a request's
/// header.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "protocol/api.h"
#include "protocol/writer.h"

namespace dlog::protocol {

/// The name of the header that has a context as text, in HTTP and in records.
inline constexpr std::string_view kTraceparent = "traceparent";
/// DLog's own tagged field of a request's header, with the same text. Kafka numbers its tags from
/// 0, and passes over those that it does not know (KIP-482).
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

/// Like `encode_request_header`. Only the header of a flexible version has a place for the context.
void encode_traced_header(Writer& writer, ApiKey key, std::int16_t version,
                          std::int32_t correlation_id, const std::optional<std::string>& client_id,
                          const TraceContext& context);
/// `tags` are the tagged fields of a request's header, from their count on.
[[nodiscard]] std::optional<TraceContext> find_trace_context(ByteView tags);

}  // namespace dlog::protocol
