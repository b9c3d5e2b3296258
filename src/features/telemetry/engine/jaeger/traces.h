/// Reads the table `dlog_traces`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "wire/api/api.h"

namespace dlog::jaeger {

/// A row of `dlog_traces`. NULL is read as an empty string.
struct Span {
    std::int64_t start_us = 0;
    Duration duration = {};
    std::string trace_id = {};
    std::string span_id = {};
    std::string parent_span_id = {};
    std::string name = {};
    std::string service = {};
    std::string kind = {};
    std::string status = {};
    std::string status_message = {};
    std::string trace_state = {};
    // The following five fields hold JSON.
    std::string attributes = {};
    std::string resource = {};
    std::string scope = {};
    std::string events = {};
    std::string links = {};
    /// Not a column. Set on the first span of a truncated trace to describe what was omitted.
    std::string warning = {};
};

/// The spans of one trace, sorted by start time. Never empty, and has no duplicates.
using Trace = std::vector<Span>;

/// A trace matches if one of its spans meets all conditions. Empty strings and zero durations are
/// ignored.
struct Search {
    std::string service = {};
    std::string operation = {};
    std::map<std::string, std::string> tags = {};
    std::int64_t first_us = 0;
    std::int64_t last_us = 0;
    Duration duration_min = {};
    Duration duration_max = {};
    std::int64_t limit = 0;
};

struct Operation {
    std::string name;
    std::string kind;  ///< empty if unspecified
};

/// Counts the spans of the service `child` whose parent span belongs to the service `parent`.
struct Dependency {
    std::string parent;
    std::string child;
    std::int64_t call_count = 0;
};

/// Returns the traces in the order of `ids`, skipping unknown IDs. The largest traces are truncated
/// if the response would be too large.
[[nodiscard]] contract::Result<std::vector<Trace>> read_traces(api::Source& source,
                                                               const std::vector<std::string>& ids);
/// Returns the traces with the newest matching spans, newest first.
[[nodiscard]] contract::Result<std::vector<Trace>> find_traces(api::Source& source,
                                                               const Search& search);

[[nodiscard]] contract::Result<std::vector<std::string>> read_services(api::Source& source);
/// The result is sorted by name. An empty `kind` matches all span kinds.
[[nodiscard]] contract::Result<std::vector<Operation>> read_operations(api::Source& source,
                                                                       std::string_view service,
                                                                       std::string_view kind);
[[nodiscard]] contract::Result<std::vector<Dependency>> read_dependencies(api::Source& source,
                                                                          std::int64_t first_us,
                                                                          std::int64_t last_us);

}  // namespace dlog::jaeger
