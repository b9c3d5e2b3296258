/// Reads the table `dlog_logs` as streams of lines, with the labels that Loki gives logs of OTLP
/// (https://grafana.com/docs/loki/latest/send-data/otel/#format-considerations).
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "telemetry/engine/logql/line.h"
#include "telemetry/engine/logql/tree.h"
#include "wire/api/api.h"

namespace dlog::logql {

/// The half-open range [`start_ns`, `end_ns`), in nanoseconds since 1970.
struct TimeRange {
    std::int64_t start_ns = 0;
    std::int64_t end_ns = 0;
};

struct StreamSize {
    std::int64_t line_count = 0;
    std::int64_t bytes = 0;
};

/// The sizes are zero unless `wants_sizes` is set.
[[nodiscard]] contract::Result<std::map<Labels, StreamSize>> read_streams(
    api::Source& source, const std::vector<Matcher>& selector, TimeRange range, bool wants_sizes);

/// Calls `take` for each line that matches the query, in no particular order. Only the `wanted`
/// labels are guaranteed to be present; null means all labels.
[[nodiscard]] contract::Result<void> read_lines(
    api::Source& source, const LogQuery& query, TimeRange range, const Names* wanted,
    const std::function<contract::Result<void>(Line&)>& take);

/// The partition and offset of a line's record. It orders lines with equal times.
using Position = std::pair<std::int32_t, std::int64_t>;

struct Entry {
    std::int64_t time_ns = 0;
    Position position;
    std::string labels;  ///< as JSON
    std::string text;

    auto operator<=>(const Entry&) const = default;
};

/// Returns up to `limit` matching lines, starting with the newest if `is_backward` is set and with
/// the oldest otherwise.
[[nodiscard]] contract::Result<std::vector<Entry>> read_entries(api::Source& source,
                                                                const LogQuery& query,
                                                                TimeRange range, std::int64_t limit,
                                                                bool is_backward);

}  // namespace dlog::logql
