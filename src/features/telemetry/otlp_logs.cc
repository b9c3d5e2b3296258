// Decodes logs.proto of opentelemetry-proto.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ascii.h"
#include "telemetry/decoders.h"
#include "telemetry/otlp_values.h"
#include "telemetry/protobuf.h"

namespace dlog::telemetry {

namespace {

/// Each severity covers four numbers, starting at 1 (OpenTelemetry logs data model,
/// "SeverityNumber").
constexpr std::array<std::string_view, 6> kSeverities = {"trace", "debug", "info",
                                                         "warn",  "error", "fatal"};
constexpr std::uint64_t kNumbersPerSeverity = 4;

std::string_view severity_of(const LogLine& line) {
    if (line.severity_number > 0) {
        return kSeverities.at(static_cast<std::size_t>(line.severity_number - 1) /
                              kNumbersPerSeverity);
    }
    for (const std::string_view severity : kSeverities) {
        // Match by prefix, to accept "WARNING" and "Information".
        const std::string_view start = line.severity_text.substr(0, severity.size());
        if (equal_ignoring_case(start, severity)) return severity;
    }
    return equal_ignoring_case(line.severity_text, "critical") ? "fatal" : "";
}

/// Reuses its buffers across log lines.
class LineReader {
  public:
    explicit LineReader(Timestamp now) : now_ns_(static_cast<std::uint64_t>(now.ms) * 1'000'000) {}

    /// The returned strings are valid until the next call.
    LogLine read(const Origin& origin, std::string_view bytes) {
        attributes_.clear();
        observed_ns_ = 0;
        LogLine line{.service = origin.service, .resource = origin.resource, .scope = origin.scope};
        for (Message message = open_message(bytes); message.next();) read_field(message, line);
        end_unless_empty(attributes_, '}');
        line.attributes = attributes_;
        line.severity = severity_of(line);
        // Both times are optional.
        if (line.time_ns == 0) line.time_ns = observed_ns_ == 0 ? now_ns_ : observed_ns_;
        return line;
    }

  private:
    void read_field(Message& message, LogLine& line) {
        switch (message.tag_and_type()) {
            case fixed64_field(1):
                line.time_ns = message.get_fixed64();
                break;
            case varint_field(2): {
                const std::uint64_t number = message.get_uint64();
                const bool is_known = number <= kSeverities.size() * kNumbersPerSeverity;
                line.severity_number = is_known ? static_cast<std::int32_t>(number) : 0;
                break;
            }
            case bytes_field(3):
                line.severity_text = take_bytes(message);
                break;
            case bytes_field(5):
                line.message = text_of_value(take_bytes(message), body_);
                break;
            case bytes_field(6):
                append_attribute(attributes_, take_bytes(message));
                break;
            case bytes_field(9):
                line.trace_id = id_or_none(take_bytes(message), kTraceIdBytes);
                break;
            case bytes_field(10):
                line.span_id = id_or_none(take_bytes(message), kSpanIdBytes);
                break;
            case fixed64_field(11):
                observed_ns_ = message.get_fixed64();
                break;
            case bytes_field(12):
                line.event_name = take_bytes(message);
                break;
            default:
                message.skip();
        }
    }

    const std::uint64_t now_ns_;
    std::string attributes_;
    std::string body_;
    std::uint64_t observed_ns_ = 0;
};

}  // namespace

void decode_otlp_logs(std::string_view request, Intake& intake) {
    LineReader reader(intake.rules.now);
    for_each_item(request, intake, [&](const Origin& origin, std::string_view bytes) {
        const LogLine line = reader.read(origin, bytes);
        if (intake.admits(time_of_ns(line.time_ns))) {
            intake.count_row(intake.rows.add(line));
        } else {
            intake.spend(line.attributes.size() + line.message.size());
        }
    });
}

}  // namespace dlog::telemetry
