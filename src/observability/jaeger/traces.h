/// Reads the table `dlog_traces`.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "api/api.h"
#include "base/time.h"

namespace dlog::jaeger {

/// A row. Texts are empty for NULL.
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
    // These are JSON.
    std::string attributes = {};
    std::string resource = {};
    std::string scope = {};
    std::string events = {};
    std::string links = {};
    /// Not a column. The first span of a truncated trace says what is missing.
    std::string warning = {};
};

/// The spans of one trace by their starts: at least one, and none twice.
using Trace = std::vector<Span>;

/// A trace is found if one of its spans meets all conditions. Empty texts and durations of zero
/// set none.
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
    std::string kind;  ///< empty if it is unspecified
};

/// Spans of `child` whose parents are of another service.
struct Dependency {
    std::string parent;
    std::string child;
    std::int64_t call_count = 0;
};

/// Returns those of the traces that exist, in the order of `ids`. The largest are truncated if the
/// response would be too large.
[[nodiscard]] contract::Result<std::vector<Trace>> read_traces(api::Source& source,
                                                             const std::vector<std::string>& ids);
/// Returns the traces with the newest spans that fit, newest first.
[[nodiscard]] contract::Result<std::vector<Trace>> find_traces(api::Source& source,
                                                             const Search& search);

[[nodiscard]] contract::Result<std::vector<std::string>> read_services(api::Source& source);
/// Sorted by name. An empty `kind` stands for all.
[[nodiscard]] contract::Result<std::vector<Operation>> read_operations(api::Source& source,
                                                                     std::string_view service,
                                                                     std::string_view kind);
[[nodiscard]] contract::Result<std::vector<Dependency>> read_dependencies(api::Source& source,
                                                                        std::int64_t first_us,
                                                                        std::int64_t last_us);

}  // namespace dlog::jaeger
