#include "telemetry/engine/jaeger/http_api.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ascii.h"
#include "base/hex.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/trim.h"
#include "builtins/json_parts.h"
#include "telemetry/engine/jaeger/attributes.h"
#include "telemetry/engine/jaeger/otlp_json.h"
#include "telemetry/engine/jaeger/traces.h"
#include "telemetry/engine/jaeger/ui_json.h"
#include "wire/api/failure.h"
#include "wire/api/times.h"

namespace dlog::jaeger {

namespace {

using api::Request;
using api::Response;
using api::Source;
using contract::Result;

// The defaults are Jaeger's.
constexpr std::int64_t kLimitDefault = 100;
constexpr Duration kSearchLookback = seconds(2 * 86'400);
constexpr Duration kDependencyLookback = seconds(86'400);
/// The largest limit that Jaeger's UI accepts.
constexpr std::int64_t kTracesMax = 1'500;
constexpr std::size_t kTagsMax = 32;
constexpr std::size_t kTraceIdSize = 32;

std::unexpected<contract::Error> reject(std::string message) {
    return unexpected(api::bad_request(std::move(message)));
}

std::unexpected<contract::Error> malformed(std::string_view name, std::string_view wanted) {
    return reject("unable to parse param '" + std::string(name) + "': it must be " +
                  std::string(wanted));
}

// ---- Parameters

/// Returns the trace ID as stored in the table: 32 lowercase hex digits.
Result<std::string> trace_id_of(std::string_view text) {
    if (text.size() > kTraceIdSize)
        return reject("TraceID cannot be longer than 32 hex characters");
    if (text.empty() || std::ranges::any_of(text, [](char c) { return hex_value(c) < 0; })) {
        return reject("TraceID must consist of hex characters");
    }
    return std::string(kTraceIdSize - text.size(), '0') + lower_ascii(text);
}

/// Parses an integer parameter in units of `unit_us`, and returns microseconds.
Result<std::int64_t> microseconds_of(const Request& request, std::string_view name,
                                     std::int64_t unit_us, std::int64_t default_us) {
    if (request.parameter(name).empty()) return default_us;
    const auto count = parse_as<std::int64_t>(request.parameter(name));
    if (!count) return malformed(name, "an integer");
    return std::clamp<std::int64_t>(*count, 0, api::kLatestUs / unit_us) * unit_us;
}

Result<Duration> duration_of(const Request& request, std::string_view name) {
    if (request.parameter(name).empty()) return Duration();
    const auto duration = api::parse_duration(request.parameter(name));
    if (!duration) return malformed(name, "a duration such as 1.2s, 100ms or 500us");
    return *duration;
}

/// A limit of 0 means unlimited in Jaeger. Here it selects kTracesMax.
Result<std::int64_t> limit_of(const Request& request, std::string_view name) {
    if (request.parameter(name).empty()) return kLimitDefault;
    const auto limit = parse_as<std::int64_t>(request.parameter(name));
    if (!limit) return malformed(name, "an integer");
    return *limit <= 0 ? kTracesMax : std::min(*limit, kTracesMax);
}

/// Adds the members of each JSON object in the parameter `name` to the search tags.
Result<void> add_json_tags(const Request& request, std::string_view name, Search& search) {
    for (const std::string_view given : request.all_parameters(name)) {
        const std::string_view json = trim(given);
        if (json.empty()) continue;
        const auto members = builtins::children_of(json);
        const bool is_valid =
            json.starts_with('{') && json.ends_with('}') &&
            std::ranges::all_of(members, [](const builtins::JsonChild& member) {
                return member.key.starts_with('"') && member.value.starts_with('"');
            });
        if (!is_valid || (members.empty() && !trim(json, "{} ").empty())) {
            return reject("malformed '" + std::string(name) +
                          "' parameter, expecting a JSON object of strings");
        }
        for (const Attribute& tag : attributes_in(json))
            search.tags[tag.key] = value_text(tag.json);
    }
    return {};
}

Result<void> check_search(const Search& search) {
    if (search.tags.size() > kTagsMax) return reject("a search may have at most 32 tags");
    if (search.duration_max.ns > 0 && search.duration_max < search.duration_min) {
        return reject("'maxDuration' should be greater than 'minDuration'");
    }
    return {};
}

Result<Search> search_of(const Request& request) {
    Search search{.service = std::string(request.parameter("service")),
                  .operation = std::string(request.parameter("operation"))};
    if (search.service.empty()) return reject("parameter 'service' is required");
    DLOG_TRY_ASSIGN(search.last_us, microseconds_of(request, "end", 1, request.now.ms * 1'000));
    // Jaeger's UI may send `lookback=custom` along with `start`, so an invalid value is ignored.
    const Duration lookback =
        api::parse_duration(request.parameter("lookback")).value_or(kSearchLookback);
    DLOG_TRY_ASSIGN(search.first_us,
                    microseconds_of(request, "start", 1, search.last_us - lookback.ns / 1'000));
    DLOG_TRY_ASSIGN(search.duration_min, duration_of(request, "minDuration"));
    DLOG_TRY_ASSIGN(search.duration_max, duration_of(request, "maxDuration"));
    DLOG_TRY_ASSIGN(search.limit, limit_of(request, "limit"));
    for (const std::string_view tag : request.all_parameters("tag")) {
        const std::size_t colon = tag.find(':');
        if (colon == tag.npos) return reject("malformed 'tag' parameter, expecting key:value");
        search.tags[std::string(tag.substr(0, colon))] = tag.substr(colon + 1);
    }
    DLOG_TRY(add_json_tags(request, "tags", search));
    DLOG_TRY(check_search(search));
    return search;
}

Result<Search> v3_search_of(const Request& request) {
    Search search{.service = std::string(request.parameter("query.service_name")),
                  .operation = std::string(request.parameter("query.operation_name"))};
    const auto first_ns = api::parse_rfc3339_ns(request.parameter("query.start_time_min"));
    const auto last_ns = api::parse_rfc3339_ns(request.parameter("query.start_time_max"));
    if (!first_ns || !last_ns) {
        return reject(
            "query.start_time_min and query.start_time_max are required, in RFC 3339 format");
    }
    search.first_us = *first_ns / 1'000;
    search.last_us = *last_ns / 1'000;
    DLOG_TRY_ASSIGN(search.duration_min, duration_of(request, "query.duration_min"));
    DLOG_TRY_ASSIGN(search.duration_max, duration_of(request, "query.duration_max"));
    // Jaeger 2 has renamed the parameter.
    const bool has_depth = !request.parameter("query.search_depth").empty();
    DLOG_TRY_ASSIGN(search.limit,
                    limit_of(request, has_depth ? "query.search_depth" : "query.num_traces"));
    DLOG_TRY(add_json_tags(request, "query.attributes", search));
    DLOG_TRY(check_search(search));
    return search;
}

// ---- Responses

/// Returns the traces as comma-separated JSON. Each trace is freed once it is serialized.
Result<std::string> traces_json(std::vector<Trace> traces, std::string (*json_of)(const Trace&),
                                const Source& source) {
    std::string json;
    for (Trace& trace : traces) {
        DLOG_TRY(api::check_cancelled(source));
        if (json.size() > api::kBodyBytesMax) {
            return unexpected(api::over_limit("the response is too large: request fewer traces"));
        }
        if (!json.empty()) json += ',';
        json += json_of(std::exchange(trace, {}));
    }
    return json;
}

Response data_response(std::string data, std::size_t total = 0, std::string errors = "null") {
    return {.body = json_object({{"data", std::move(data)},
                                 {"total", std::to_string(total)},
                                 {"limit", "0"},
                                 {"offset", "0"},
                                 {"errors", std::move(errors)}})};
}

Result<Response> ui_response(std::vector<Trace> traces, const Source& source,
                             std::string errors = "null") {
    DLOG_TRY_ASSIGN(const std::string json, traces_json(std::move(traces), ui_json, source));
    return data_response('[' + json + ']', 0, std::move(errors));
}

Result<Response> v3_response(const Request& request, std::vector<Trace> traces,
                             const Source& source) {
    if (traces.empty()) return api::rejection(request.path, 404, "No traces found");
    DLOG_TRY_ASSIGN(const std::string json,
                    traces_json(std::move(traces), resource_spans_json, source));
    return Response{.body = R"({"result":{"resourceSpans":[)" + json + "]}}"};
}

// ---- Endpoints

Result<Response> get_trace(const Request& request, Source& source, std::string_view given_id) {
    DLOG_TRY_ASSIGN(const std::string id, trace_id_of(given_id));
    DLOG_TRY_ASSIGN(std::vector<Trace> traces, read_traces(source, {id}));
    if (request.path.starts_with("/api/v3/"))
        return v3_response(request, std::move(traces), source);
    if (traces.empty()) return api::rejection(request.path, 404, "trace not found");
    return ui_response(std::move(traces), source);
}

Result<Response> get_traces_by_ids(const Request& request, Source& source) {
    std::vector<std::string> ids;
    for (const std::string_view given : request.all_parameters("traceID")) {
        DLOG_TRY_ASSIGN(ids.emplace_back(), trace_id_of(given));
    }
    if (std::ssize(ids) > kTracesMax) return reject("a request may name at most 1500 traces");
    DLOG_TRY_ASSIGN(std::vector<Trace> traces, read_traces(source, ids));
    std::set<std::string> missing(ids.begin(), ids.end());
    for (const Trace& trace : traces) missing.erase(trace[0].trace_id);
    const auto error_of = [](const std::string& id) {
        return json_object({{"msg", json_string("trace not found")},
                            {"traceID", json_string(short_trace_id(id))}});
    };
    return ui_response(std::move(traces), source,
                       missing.empty() ? "null" : json_array(missing, error_of));
}

Result<Response> search_traces(const Request& request, Source& source) {
    if (!request.parameter("traceID").empty()) return get_traces_by_ids(request, source);
    DLOG_TRY_ASSIGN(const Search search, search_of(request));
    DLOG_TRY_ASSIGN(std::vector<Trace> traces, find_traces(source, search));
    return ui_response(std::move(traces), source);
}

Result<Response> search_v3_traces(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const Search search, v3_search_of(request));
    DLOG_TRY_ASSIGN(std::vector<Trace> traces, find_traces(source, search));
    return v3_response(request, std::move(traces), source);
}

Result<Response> list_services(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const std::vector<std::string> services, read_services(source));
    std::string json = json_array(services, json_string);
    if (request.path == "/api/services") return data_response(std::move(json), services.size());
    return Response{.body = json_object({{"services", std::move(json)}})};
}

Result<Response> list_operation_names(Source& source, std::string_view service) {
    DLOG_TRY_ASSIGN(const std::vector<Operation> operations, read_operations(source, service, {}));
    std::set<std::string_view> names;
    for (const Operation& operation : operations) names.insert(operation.name);
    return data_response(json_array(names, json_string), names.size());
}

Result<Response> list_operations(const Request& request, Source& source) {
    const bool is_v3 = request.path != "/api/operations";
    const std::string_view service = request.parameter("service");
    if (service.empty()) return reject("parameter 'service' is required");
    DLOG_TRY_ASSIGN(
        const std::vector<Operation> operations,
        read_operations(source, service, request.parameter(is_v3 ? "span_kind" : "spanKind")));
    std::string json = json_array(operations, [](const Operation& operation) {
        return json_object(
            {{"name", json_string(operation.name)}, {"spanKind", json_string(operation.kind)}});
    });
    if (!is_v3) return data_response(std::move(json), operations.size());
    return Response{.body = json_object({{"operations", std::move(json)}})};
}

Result<Response> list_dependencies(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const std::int64_t last_us,
                    microseconds_of(request, "endTs", 1'000, request.now.ms * 1'000));
    DLOG_TRY_ASSIGN(const std::int64_t lookback_us,
                    microseconds_of(request, "lookback", 1'000, kDependencyLookback.ns / 1'000));
    DLOG_TRY_ASSIGN(std::vector<Dependency> dependencies,
                    read_dependencies(source, last_us - lookback_us, last_us));
    const std::string_view service = request.parameter("service");
    std::erase_if(dependencies, [service](const Dependency& dependency) {
        return !service.empty() && dependency.parent != service && dependency.child != service;
    });
    return data_response(json_array(dependencies, [](const Dependency& dependency) {
        return json_object({{"parent", json_string(dependency.parent)},
                            {"child", json_string(dependency.child)},
                            {"callCount", std::to_string(dependency.call_count)}});
    }));
}

/// Strips the prefix `start` and the suffix `end`. Returns nothing if the path lacks either.
std::optional<std::string_view> between(std::string_view path, std::string_view start,
                                        std::string_view end = {}) {
    if (!path.starts_with(start)) return std::nullopt;
    path.remove_prefix(start.size());
    if (!path.ends_with(end)) return std::nullopt;
    return path.substr(0, path.size() - end.size());
}

Result<Response> route(const Request& request, Source& source) {
    const std::string_view path = request.path;
    if (path == "/api/services" || path == "/api/v3/services")
        return list_services(request, source);
    if (path == "/api/operations" || path == "/api/v3/operations") {
        return list_operations(request, source);
    }
    if (path == "/api/traces") return search_traces(request, source);
    if (path == "/api/v3/traces") return search_v3_traces(request, source);
    if (path == "/api/dependencies") return list_dependencies(request, source);
    if (const auto id = between(path, "/api/traces/")) return get_trace(request, source, *id);
    if (const auto id = between(path, "/api/v3/traces/")) return get_trace(request, source, *id);
    if (const auto service = between(path, "/api/services/", "/operations")) {
        return list_operation_names(source, *service);
    }
    if (path.starts_with("/api/metrics/")) {
        // With this status, Jaeger's UI shows that monitoring is not set up.
        return api::rejection(path, 501,
                              "span metrics are not supported: query dlog_traces with SQL");
    }
    return api::rejection(path, 404,
                          "unknown path: the Jaeger API has /api/services, /api/operations, "
                          "/api/traces and /api/dependencies");
}

}  // namespace

Response answer(const Request& request, Source& source) {
    Result<Response> response = route(request, source);
    return response ? *std::move(response) : api::failure(request.path, response.error());
}

}  // namespace dlog::jaeger
