/// Rows of the telemetry tables, and their encoding as record batches.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/buffer.h"
#include "base/time.h"
#include "record/builder.h"
#include "record/reader.h"
#include "telemetry/tables.h"

namespace dlog::telemetry {

inline constexpr std::size_t kTraceIdBytes = 16;
inline constexpr std::size_t kSpanIdBytes = 8;

[[nodiscard]] constexpr Timestamp time_of_ns(std::uint64_t unix_ns) {
    return {static_cast<std::int64_t>(unix_ns / 1'000'000)};
}

// In all row types, ids are raw bytes, not hex. Members marked "JSON" are written verbatim (see
// `json_values.h`). An empty member is NULL.

struct Span {
    std::uint64_t start_ns = 0;  ///< since 1970
    std::uint64_t duration_ns = 0;
    std::string_view trace_id = {};
    std::string_view span_id = {};
    std::string_view parent_span_id = {};
    std::string_view name = {};
    std::string_view service = {};
    std::string_view kind = {};         ///< internal, server, client, producer or consumer
    std::string_view status = "unset";  ///< unset, ok or error
    std::string_view status_message = {};
    std::string_view attributes = {};  ///< JSON
    std::string_view resource = {};    ///< JSON
    std::string_view scope = {};       ///< JSON
    std::string_view events = {};      ///< JSON
    std::string_view links = {};       ///< JSON
    std::string_view trace_state = {};
};

struct Label {
    std::string_view name;
    std::string_view value;
};

/// Appends the labels as a JSON object, omitting empty values. The labels must be sorted by name
/// and unique.
void append_labels(std::string& out, std::span<const Label> labels);

struct Sample {
    Timestamp time;
    std::string_view name = {};
    std::string_view labels = "{}";  ///< JSON, by `append_labels`
    /// Unset in a row that has only exemplars.
    std::optional<double> value = {};
    /// A staleness marker: the series has ended, and `value` is ignored.
    bool is_stale = false;
    std::string_view exemplars = {};  ///< JSON
    /// Set if the sample is an increment. It is equal in all copies of a retried data point.
    std::optional<std::uint32_t> delta_id = {};
    /// JSON, by `histograms::append_json`. If set, `value` is ignored.
    std::string_view histogram = {};
};

struct MetricInfo {
    std::string name;
    std::string type = {};  ///< counter, gauge, histogram, summary and so on
    std::string unit = {};
    std::string help = {};
};

struct LogLine {
    std::uint64_t time_ns = 0;       ///< since 1970
    std::string_view severity = {};  ///< trace, debug, info, warn, error or fatal
    std::string_view service = {};
    std::string_view message = {};
    std::string_view trace_id = {};
    std::string_view span_id = {};
    std::string_view event_name = {};
    std::int32_t severity_number = 0;  ///< OpenTelemetry's, from 1 to 24; 0 is NULL
    std::string_view severity_text = {};
    std::string_view attributes = {};  ///< JSON
    std::string_view resource = {};    ///< JSON
    std::string_view scope = {};       ///< JSON
};

/// Spans in `Table::kPending` are keyed by trace id. This header marks a span whose whole trace
/// must be retained.
inline constexpr std::string_view kKeepHeader = "keep";

/// Collects the rows of one table into compressed batches no larger than the default
/// `max.message.bytes`. The `add` functions skip a row and return false if it is too large.
class Rows {
  public:
    static constexpr std::size_t kRowBytesMax = 1'000'000;

    explicit Rows(Table table);

    bool add(const Span& span, bool keeps_trace = false);
    bool add(const Sample& sample);
    bool add(const MetricInfo& info);
    bool add(const LogLine& line);
    /// Adds an already serialized row.
    bool add(Timestamp time, std::string_view json);

    /// The uncompressed size of all rows passed to `add`, including skipped ones.
    [[nodiscard]] std::size_t offered_bytes() const { return offered_bytes_; }
    /// Returns the batches and resets this object.
    [[nodiscard]] std::vector<Buffer> finish();

  private:
    bool append(Timestamp time, std::string_view json, std::string_view key = {},
                std::span<const record::RecordHeader> headers = {});
    void close_batch();

    const Table table_;
    record::BatchBuilder builder_;
    std::vector<Buffer> batches_;
    std::string row_;
    std::size_t offered_bytes_ = 0;
};

}  // namespace dlog::telemetry
