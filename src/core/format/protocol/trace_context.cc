#include "protocol/trace_context.h"

#include "base/assert.h"
#include "base/hex.h"
#include "protocol/messages/header.h"
#include "protocol/reader.h"

namespace dlog::protocol {

namespace {

/// Example: 00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01.
constexpr std::string_view kShape = "xx-xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx-xxxxxxxxxxxxxxxx-xx";
constexpr std::uint64_t kSampledFlag = 1;
constexpr std::uint64_t kForbiddenVersion = 0xff;
constexpr std::int16_t kHeaderVersionWithTags = 2;

bool has_shape(std::string_view text) {
    if (text.size() < kShape.size()) return false;
    for (std::size_t i = 0; i < kShape.size(); ++i) {
        if (kShape[i] == '-' ? text[i] != '-' : !kHexDigits.contains(text[i])) return false;
    }
    return true;
}

std::uint64_t number_of(std::string_view digits) {
    std::uint64_t number = 0;
    for (const char digit : digits) {
        number = number << 4 | static_cast<std::uint64_t>(hex_value(digit));
    }
    return number;
}

}  // namespace

std::optional<TraceContext> parse_traceparent(std::string_view text) {
    if (!has_shape(text)) return std::nullopt;
    const std::uint64_t version = number_of(text.substr(0, 2));
    // Later versions may have more fields (§3.2.4).
    const bool ends_well =
        text.size() == kShape.size() || (version > 0 && text[kShape.size()] == '-');
    const bool is_sampled = (number_of(text.substr(53, 2)) & kSampledFlag) != 0;
    const TraceContext context{.trace_high = number_of(text.substr(3, 16)),
                               .trace_low = number_of(text.substr(19, 16)),
                               .span = number_of(text.substr(36, 16))};
    const bool has_ids = (context.trace_high | context.trace_low) != 0 && context.span != 0;
    if (version == kForbiddenVersion || !ends_well || !is_sampled || !has_ids) return std::nullopt;
    return context;
}

std::string traceparent_text(const TraceContext& context) {
    return "00-" + hex(context.trace_high, 16) + hex(context.trace_low, 16) + '-' +
           hex(context.span, 16) + "-01";
}

void encode_traced_header(Writer& writer, ApiKey key, std::int16_t version,
                          std::int32_t correlation_id, const std::optional<std::string>& client_id,
                          const TraceContext& context) {
    const RequestHeader header{.request_api_key = static_cast<std::int16_t>(key),
                               .request_api_version = version,
                               .correlation_id = correlation_id,
                               .client_id = client_id};
    // Header version 2 is version 1 followed by the tagged fields.
    static_cast<void>(header.encode(writer, kHeaderVersionWithTags - 1));
    const std::int16_t header_version = request_header_version(key, version);
    DLOG_ASSERT(header_version >= 1 && header_version <= kHeaderVersionWithTags, header_version);
    if (header_version < kHeaderVersionWithTags) return;
    const std::size_t field = writer.begin_tag(writer.begin_tags(), kTraceparentTag);
    for (const char c : traceparent_text(context)) writer.write(c);
    writer.end_tag(field);
}

std::optional<TraceContext> find_trace_context(ByteView tags) {
    Reader reader(tags);
    TaggedFields fields(reader);
    while (fields.next()) {
        if (fields.tag() == kTraceparentTag) return parse_traceparent(as_text(reader.rest()));
        fields.skip();
    }
    return std::nullopt;
}

}  // namespace dlog::protocol
