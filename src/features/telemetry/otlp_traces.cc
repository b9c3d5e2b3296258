// Decodes trace.proto of opentelemetry-proto.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "telemetry/decoders.h"
#include "telemetry/json_values.h"
#include "telemetry/otlp_values.h"
#include "telemetry/protobuf.h"

namespace dlog::telemetry {

namespace {

constexpr std::array<std::string_view, 6> kKinds = {"",       "internal", "server",
                                                    "client", "producer", "consumer"};
constexpr std::array<std::string_view, 3> kStatuses = {"unset", "ok", "error"};

/// An unknown number maps to the first name.
template <std::size_t kCount>
std::string_view name_in(const std::array<std::string_view, kCount>& names, std::uint64_t number) {
    return names[number < kCount ? number : 0];
}

void begin_element(std::string& array) {
    array += array.empty() ? "[{" : ",{";
}

void append_event(std::string& events, std::string_view event) {
    begin_element(events);
    append_name(events, "timestamp");
    append_time(events, fixed64_of(event, 1));
    append_text_member(events, "name", last_field(event, 2));
    append_json_member(events, "attributes", attributes_of(event, 3));
    events += '}';
}

void append_link(std::string& links, std::string_view link) {
    begin_element(links);
    append_hex_member(links, "trace_id", id_or_none(last_field(link, 1), kTraceIdBytes));
    append_hex_member(links, "span_id", id_or_none(last_field(link, 2), kSpanIdBytes));
    append_text_member(links, "trace_state", last_field(link, 3));
    append_json_member(links, "attributes", attributes_of(link, 4));
    links += '}';
}

void read_status(std::string_view status, Span& span) {
    span.status_message = last_field(status, 2);
    span.status = name_in(kStatuses, varint_of(status, 3));
}

/// Reuses its buffers across spans.
class SpanReader {
  public:
    /// The returned strings are valid until the next call.
    Span read(const Origin& origin, std::string_view bytes) {
        attributes_.clear();
        events_.clear();
        links_.clear();
        end_ns_ = 0;
        Span span{.service = origin.service, .resource = origin.resource, .scope = origin.scope};
        for (Message message = open_message(bytes); message.next();) read_field(message, span);
        end_unless_empty(attributes_, '}');
        end_unless_empty(events_, ']');
        end_unless_empty(links_, ']');
        span.attributes = attributes_;
        span.events = events_;
        span.links = links_;
        // The end may precede the start if the sender's clock was set back.
        span.duration_ns = std::max(end_ns_, span.start_ns) - span.start_ns;
        return span;
    }

  private:
    void read_field(Message& message, Span& span) {
        switch (message.tag_and_type()) {
            case bytes_field(1):
                span.trace_id = take_bytes(message);
                break;
            case bytes_field(2):
                span.span_id = take_bytes(message);
                break;
            case bytes_field(3):
                span.trace_state = take_bytes(message);
                break;
            case bytes_field(4):
                span.parent_span_id = id_or_none(take_bytes(message), kSpanIdBytes);
                break;
            case bytes_field(5):
                span.name = take_bytes(message);
                break;
            case varint_field(6):
                span.kind = name_in(kKinds, message.get_uint64());
                break;
            case fixed64_field(7):
                span.start_ns = message.get_fixed64();
                break;
            case fixed64_field(8):
                end_ns_ = message.get_fixed64();
                break;
            case bytes_field(9):
                append_attribute(attributes_, take_bytes(message));
                break;
            case bytes_field(11):
                append_event(events_, take_bytes(message));
                break;
            case bytes_field(13):
                append_link(links_, take_bytes(message));
                break;
            case bytes_field(15):
                read_status(take_bytes(message), span);
                break;
            default:
                message.skip();
        }
        // A two-byte event expands to forty bytes, so stop once the row is too large.
        if (events_.size() + links_.size() + attributes_.size() > Rows::kRowBytesMax)
            message = Message();
    }

    std::string attributes_;
    std::string events_;
    std::string links_;
    std::uint64_t end_ns_ = 0;
};

void take_span(const Span& span, Intake& intake) {
    const std::size_t json_bytes = span.attributes.size() + span.events.size() + span.links.size();
    if (!is_id(span.trace_id, kTraceIdBytes) || !is_id(span.span_id, kSpanIdBytes)) {
        intake.spend(json_bytes);
        intake.drop(Reason::kInvalid, [&] {
            return "the span " + shown(span.name) +
                   " needs a nonzero 16-byte trace id and a nonzero 8-byte span id";
        });
        return;
    }
    if (!intake.admits(time_of_ns(span.start_ns))) return intake.spend(json_bytes);
    const auto& slow = intake.rules.slow_span;
    const bool is_slow = slow && span.duration_ns >= static_cast<std::uint64_t>(slow->ns);
    intake.count_row(intake.rows.add(span, is_slow || span.status == "error"));
}

}  // namespace

void decode_otlp_traces(std::string_view request, Intake& intake) {
    SpanReader reader;
    for_each_item(request, intake, [&](const Origin& origin, std::string_view bytes) {
        take_span(reader.read(origin, bytes), intake);
    });
}

}  // namespace dlog::telemetry
