#include "telemetry/otlp_json.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <protozero/pbf_writer.hpp>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/bytes.h"
#include "base/hex.h"
#include "base/parse_number.h"
#include "crypto/digest/base64.h"
#include "telemetry/otlp_values.h"

namespace dlog::telemetry {

namespace {

/// The message types of opentelemetry-proto, followed by the scalar field types.
enum Type : std::uint8_t {
    kTraces,
    kResourceSpans,
    kScopeSpans,
    kSpan,
    kEvent,
    kLink,
    kStatus,
    kLogs,
    kResourceLogs,
    kScopeLogs,
    kLogRecord,
    kMetrics,
    kResourceMetrics,
    kScopeMetrics,
    kMetric,
    kNumbers,  ///< Gauge and Sum
    kNumberPoint,
    kHistogram,
    kHistogramPoint,
    kExponential,
    kExponentialPoint,
    kBuckets,
    kSummary,
    kSummaryPoint,
    kQuantile,
    kExemplar,
    kResource,
    kScope,
    kKeyValue,
    kAnyValue,
    kArray,
    kMap,

    kText,
    kHex,
    kBase64,
    kBool,
    kEnum,
    kVarint,
    kZigzag,
    kFixed64,
    kDouble,
};

struct Field {
    Type message;
    std::string_view name;
    std::uint32_t number;
    Type type;
};

/// Sorted by message.
constexpr Field kFields[] = {
    {kTraces, "resourceSpans", 1, kResourceSpans},
    {kResourceSpans, "resource", 1, kResource},
    {kResourceSpans, "scopeSpans", 2, kScopeSpans},
    {kScopeSpans, "scope", 1, kScope},
    {kScopeSpans, "spans", 2, kSpan},
    {kSpan, "traceId", 1, kHex},
    {kSpan, "spanId", 2, kHex},
    {kSpan, "traceState", 3, kText},
    {kSpan, "parentSpanId", 4, kHex},
    {kSpan, "name", 5, kText},
    {kSpan, "kind", 6, kEnum},
    {kSpan, "startTimeUnixNano", 7, kFixed64},
    {kSpan, "endTimeUnixNano", 8, kFixed64},
    {kSpan, "attributes", 9, kKeyValue},
    {kSpan, "events", 11, kEvent},
    {kSpan, "links", 13, kLink},
    {kSpan, "status", 15, kStatus},
    {kEvent, "timeUnixNano", 1, kFixed64},
    {kEvent, "name", 2, kText},
    {kEvent, "attributes", 3, kKeyValue},
    {kLink, "traceId", 1, kHex},
    {kLink, "spanId", 2, kHex},
    {kLink, "traceState", 3, kText},
    {kLink, "attributes", 4, kKeyValue},
    {kStatus, "message", 2, kText},
    {kStatus, "code", 3, kEnum},
    {kLogs, "resourceLogs", 1, kResourceLogs},
    {kResourceLogs, "resource", 1, kResource},
    {kResourceLogs, "scopeLogs", 2, kScopeLogs},
    {kScopeLogs, "scope", 1, kScope},
    {kScopeLogs, "logRecords", 2, kLogRecord},
    {kLogRecord, "timeUnixNano", 1, kFixed64},
    {kLogRecord, "severityNumber", 2, kEnum},
    {kLogRecord, "severityText", 3, kText},
    {kLogRecord, "body", 5, kAnyValue},
    {kLogRecord, "attributes", 6, kKeyValue},
    {kLogRecord, "traceId", 9, kHex},
    {kLogRecord, "spanId", 10, kHex},
    {kLogRecord, "observedTimeUnixNano", 11, kFixed64},
    {kLogRecord, "eventName", 12, kText},
    {kMetrics, "resourceMetrics", 1, kResourceMetrics},
    {kResourceMetrics, "resource", 1, kResource},
    {kResourceMetrics, "scopeMetrics", 2, kScopeMetrics},
    {kScopeMetrics, "scope", 1, kScope},
    {kScopeMetrics, "metrics", 2, kMetric},
    {kMetric, "name", 1, kText},
    {kMetric, "description", 2, kText},
    {kMetric, "unit", 3, kText},
    {kMetric, "gauge", 5, kNumbers},
    {kMetric, "sum", 7, kNumbers},
    {kMetric, "histogram", 9, kHistogram},
    {kMetric, "exponentialHistogram", 10, kExponential},
    {kMetric, "summary", 11, kSummary},
    {kNumbers, "dataPoints", 1, kNumberPoint},
    {kNumbers, "aggregationTemporality", 2, kEnum},
    {kNumbers, "isMonotonic", 3, kBool},
    {kNumberPoint, "startTimeUnixNano", 2, kFixed64},
    {kNumberPoint, "timeUnixNano", 3, kFixed64},
    {kNumberPoint, "asDouble", 4, kDouble},
    {kNumberPoint, "exemplars", 5, kExemplar},
    {kNumberPoint, "asInt", 6, kFixed64},
    {kNumberPoint, "attributes", 7, kKeyValue},
    {kNumberPoint, "flags", 8, kVarint},
    {kHistogram, "dataPoints", 1, kHistogramPoint},
    {kHistogram, "aggregationTemporality", 2, kEnum},
    {kHistogramPoint, "startTimeUnixNano", 2, kFixed64},
    {kHistogramPoint, "timeUnixNano", 3, kFixed64},
    {kHistogramPoint, "count", 4, kFixed64},
    {kHistogramPoint, "sum", 5, kDouble},
    {kHistogramPoint, "bucketCounts", 6, kFixed64},
    {kHistogramPoint, "explicitBounds", 7, kDouble},
    {kHistogramPoint, "exemplars", 8, kExemplar},
    {kHistogramPoint, "attributes", 9, kKeyValue},
    {kHistogramPoint, "flags", 10, kVarint},
    {kExponential, "dataPoints", 1, kExponentialPoint},
    {kExponential, "aggregationTemporality", 2, kEnum},
    {kExponentialPoint, "attributes", 1, kKeyValue},
    {kExponentialPoint, "startTimeUnixNano", 2, kFixed64},
    {kExponentialPoint, "timeUnixNano", 3, kFixed64},
    {kExponentialPoint, "count", 4, kFixed64},
    {kExponentialPoint, "sum", 5, kDouble},
    {kExponentialPoint, "scale", 6, kZigzag},
    {kExponentialPoint, "zeroCount", 7, kFixed64},
    {kExponentialPoint, "positive", 8, kBuckets},
    {kExponentialPoint, "negative", 9, kBuckets},
    {kExponentialPoint, "flags", 10, kVarint},
    {kExponentialPoint, "exemplars", 11, kExemplar},
    {kExponentialPoint, "zeroThreshold", 14, kDouble},
    {kBuckets, "offset", 1, kZigzag},
    {kBuckets, "bucketCounts", 2, kVarint},
    {kSummary, "dataPoints", 1, kSummaryPoint},
    {kSummaryPoint, "timeUnixNano", 3, kFixed64},
    {kSummaryPoint, "count", 4, kFixed64},
    {kSummaryPoint, "sum", 5, kDouble},
    {kSummaryPoint, "quantileValues", 6, kQuantile},
    {kSummaryPoint, "attributes", 7, kKeyValue},
    {kSummaryPoint, "flags", 8, kVarint},
    {kQuantile, "quantile", 1, kDouble},
    {kQuantile, "value", 2, kDouble},
    {kExemplar, "timeUnixNano", 2, kFixed64},
    {kExemplar, "asDouble", 3, kDouble},
    {kExemplar, "spanId", 4, kHex},
    {kExemplar, "traceId", 5, kHex},
    {kExemplar, "asInt", 6, kFixed64},
    {kExemplar, "filteredAttributes", 7, kKeyValue},
    {kResource, "attributes", 1, kKeyValue},
    {kScope, "name", 1, kText},
    {kScope, "version", 2, kText},
    {kScope, "attributes", 3, kKeyValue},
    {kKeyValue, "key", 1, kText},
    {kKeyValue, "value", 2, kAnyValue},
    {kAnyValue, "stringValue", 1, kText},
    {kAnyValue, "boolValue", 2, kBool},
    {kAnyValue, "intValue", 3, kVarint},
    {kAnyValue, "doubleValue", 4, kDouble},
    {kAnyValue, "arrayValue", 5, kArray},
    {kAnyValue, "kvlistValue", 6, kMap},
    {kAnyValue, "bytesValue", 7, kBase64},
    {kArray, "values", 1, kAnyValue},
    {kMap, "values", 1, kKeyValue},
};
static_assert(std::ranges::is_sorted(kFields, {}, &Field::message));

/// One nesting level of an AnyValue takes up to four levels of JSON.
constexpr std::size_t kDepthMax = 4 * kValueDepthMax + 32;
/// Bounds expansion: a number in an array takes as few as 2 bytes in JSON, but up to 9 in protobuf.
constexpr std::size_t kOutputBytesMax = 64 << 20;

/// The specification requires enum numbers, but protobuf libraries write names.
constexpr std::pair<std::string_view, std::uint64_t> kEnumNames[] = {
    {"SPAN_KIND_INTERNAL", 1},
    {"SPAN_KIND_SERVER", 2},
    {"SPAN_KIND_CLIENT", 3},
    {"SPAN_KIND_PRODUCER", 4},
    {"SPAN_KIND_CONSUMER", 5},
    {"STATUS_CODE_OK", 1},
    {"STATUS_CODE_ERROR", 2},
    {"AGGREGATION_TEMPORALITY_DELTA", 1},
    {"AGGREGATION_TEMPORALITY_CUMULATIVE", 2},
    {"SEVERITY_NUMBER_TRACE", 1},
    {"SEVERITY_NUMBER_DEBUG", 5},
    {"SEVERITY_NUMBER_INFO", 9},
    {"SEVERITY_NUMBER_WARN", 13},
    {"SEVERITY_NUMBER_ERROR", 17},
    {"SEVERITY_NUMBER_FATAL", 21}};

/// Returns 0, which means "unspecified" in every enum, for an unknown name.
std::uint64_t enum_number(std::string_view text) {
    // Severity names may end in a digit, as in SEVERITY_NUMBER_INFO2.
    const bool is_graded = !text.empty() && text.back() >= '2' && text.back() <= '4';
    const auto grade = static_cast<std::uint64_t>(is_graded ? text.back() - '1' : 0);
    if (is_graded) text.remove_suffix(1);
    for (const auto& [name, number] : kEnumNames) {
        if (name == text) return number + grade;
    }
    return 0;
}

/// Also accepts "trace_id" for "traceId", as protobuf's JSON parsers do.
const Field* find_field(Type message, std::string& key) {
    for (std::size_t at = key.find('_'); at < key.size() - 1 && at < 32; at = key.find('_', at)) {
        key.replace(at, 2, 1, upper_ascii(key[at + 1]));
        ++at;
    }
    for (const Field& field : std::ranges::equal_range(kFields, message, {}, &Field::message)) {
        if (field.name == key) return &field;
    }
    return nullptr;
}

std::optional<std::string> bytes_of_hex(std::string_view digits) {
    if (digits.size() % 2 != 0) return std::nullopt;
    std::string bytes;
    for (std::size_t at = 0; at < digits.size(); at += 2) {
        const int high = hex_value(digits[at]);
        const int low = hex_value(digits[at + 1]);
        if (high < 0 || low < 0) return std::nullopt;
        bytes += static_cast<char>(high * 16 + low);
    }
    return bytes;
}

/// A SAX handler for nlohmann's parser. Each callback returns false to stop parsing.
class Transcoder {
  public:
    explicit Transcoder(Type request) : root_{kMap, "the request", 0, request} {}

    bool start_object(std::size_t /*size*/) {
        const Field* const field = current();
        if (field != nullptr && field->type >= kText) return reject("an object");
        return enter({.field = field});
    }
    bool end_object() {
        Level level = std::move(levels_.back());
        levels_.pop_back();
        if (levels_.empty()) {
            output = std::move(level.bytes);
        } else if (level.field != nullptr) {
            writer().add_message(level.field->number, level.bytes);
        }
        return true;
    }
    bool start_array(std::size_t /*size*/) {
        if (levels_.empty() || (levels_.back().is_array && current() != nullptr)) {
            return reject("an array");
        }
        return enter({.member = current(), .is_array = true});
    }
    bool end_array() {
        const Level level = std::move(levels_.back());
        levels_.pop_back();
        levels_.back().bytes += level.bytes;
        return true;
    }
    bool key(std::string& name) {
        Level& level = levels_.back();
        level.member = level.field == nullptr ? nullptr : find_field(level.field->type, name);
        return true;
    }

    bool null() { return !levels_.empty() || reject("null"); }
    bool boolean(bool value) {
        if (current() == nullptr) return true;
        if (current()->type != kBool) return reject("true or false");
        writer().add_bool(current()->number, value);
        return true;
    }
    bool number_unsigned(std::uint64_t value) {
        return add_number(value, static_cast<double>(value));
    }
    bool number_integer(std::int64_t value) {
        return add_number(static_cast<std::uint64_t>(value), static_cast<double>(value));
    }
    bool number_float(double value, const std::string& /*text*/) {
        // Integers may be written with an exponent, such as 1e18.
        if (value != std::trunc(value) || !(std::abs(value) < 0x1p63)) {
            return add_number(std::nullopt, value);
        }
        return add_number(static_cast<std::uint64_t>(static_cast<std::int64_t>(value)), value);
    }
    bool string(std::string& text) {
        const Field* const field = current();
        if (field == nullptr) return true;
        if (field->type == kText) return add_bytes(text, {});
        if (field->type == kHex) return add_bytes(bytes_of_hex(text), "not hexadecimal");
        if (field->type == kBase64) {
            const auto bytes = digest::from_base64(text);
            return bytes ? add_bytes(as_text(*bytes), {}) : reject("not base64");
        }
        if (const auto whole = parse_as<std::uint64_t>(text)) return number_unsigned(*whole);
        if (const auto whole = parse_as<std::int64_t>(text)) return number_integer(*whole);
        if (field->type == kEnum) return number_unsigned(enum_number(text));
        // This also reads "NaN", "Infinity" and "-Infinity".
        const auto number = parse_as<double>(text);
        return number ? number_float(*number, text) : reject("a string");
    }
    bool binary(nlohmann::json::binary_t& /*bytes*/) { return reject("binary"); }
    bool parse_error(std::size_t position, const std::string& /*token*/,
                     const nlohmann::json::exception& /*exception*/) {
        error = "The JSON is not valid at byte " + std::to_string(position) + '.';
        return false;
    }

    std::string output;
    std::string error;

  private:
    /// An open object or array.
    struct Level {
        const Field* field = nullptr;   ///< the object's field; null if unknown
        const Field* member = nullptr;  ///< the next value's field; null if unknown
        bool is_array = false;
        std::string bytes = {};
    };

    [[nodiscard]] const Field* current() const {
        return levels_.empty() ? &root_ : levels_.back().member;
    }
    [[nodiscard]] protozero::pbf_writer writer() {
        return protozero::pbf_writer(levels_.back().bytes);
    }

    bool reject(std::string_view what) {
        const std::string name(current() == nullptr ? "a member" : current()->name);
        error = "The value of " + name + " is " + std::string(what) + ", which is not allowed.";
        return false;
    }

    bool enter(Level level) {
        if (levels_.size() == kDepthMax) return reject("nested too deeply");
        levels_.push_back(std::move(level));
        return true;
    }

    bool add_bytes(std::optional<std::string_view> bytes, std::string_view fault) {
        if (!bytes) return reject(fault);
        writer().add_bytes(current()->number, bytes->data(), bytes->size());
        return true;
    }

    /// `whole` holds the number's bits if it is an integer.
    bool add_number(std::optional<std::uint64_t> whole, double number) {
        const Field* const field = current();
        if (field == nullptr) return true;
        if ((number_bytes_ += sizeof number) > kOutputBytesMax)
            return reject("a number beyond the request size limit");
        if (field->type == kDouble) {
            writer().add_double(field->number, number);
        } else if (whole && field->type == kFixed64) {
            writer().add_fixed64(field->number, *whole);
        } else if (whole && field->type == kZigzag) {
            writer().add_sint64(field->number, static_cast<std::int64_t>(*whole));
        } else if (whole && (field->type == kVarint || field->type == kEnum)) {
            writer().add_uint64(field->number, *whole);
        } else {
            return reject(whole ? "a number" : "a fraction");
        }
        return true;
    }

    const Field root_;
    std::vector<Level> levels_;
    std::size_t number_bytes_ = 0;
};

}  // namespace

std::expected<std::string, std::string> protobuf_of_json(Table signal, std::string_view json) {
    Transcoder transcoder(signal == Table::kMetrics ? kMetrics
                          : signal == Table::kLogs  ? kLogs
                                                    : kTraces);
    if (nlohmann::json::sax_parse(json, &transcoder)) return std::move(transcoder.output);
    return std::unexpected(std::move(transcoder.error));
}

}  // namespace dlog::telemetry
