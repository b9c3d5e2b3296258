#include "telemetry/engine/logql/http_api.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/ascii.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/split.h"
#include "telemetry/engine/logql/lines.h"
#include "telemetry/engine/logql/metrics.h"
#include "telemetry/engine/logql/parser.h"
#include "telemetry/promql/text.h"
#include "wire/api/failure.h"
#include "wire/api/times.h"

namespace dlog::logql {

namespace {

using api::Request;
using api::Source;
using contract::Result;
using Streams = std::map<Labels, StreamSize>;

constexpr std::string_view kRoot = "/loki/api/v1/";

// Defaults and limits are those of Loki.
constexpr std::int64_t kLimitDefault = 100;
constexpr std::int64_t kLimitMax = 5'000;
constexpr std::int64_t kStepsDefault = 250;
constexpr std::int64_t kStepsMax = 11'000;
constexpr std::size_t kSeriesMax = 500;
constexpr Duration kQuerySince = seconds(3'600);
constexpr Duration kLabelsSince = seconds(6 * 3'600);

/// Limits the selectors per request, because each selector scans the table.
constexpr std::size_t kMatchesMax = 16;
/// Times are clamped to this value (the year 2255), so that time arithmetic does not overflow.
constexpr std::int64_t kLatestNs = 9'000'000'000'000'000'000;

std::unexpected<contract::Error> reject(std::string message) {
    return unexpected(api::bad_request(std::move(message)));
}

// ---- Parameters

/// An integer of more than ten digits is in nanoseconds. Any other number is in seconds.
Result<std::int64_t> time_of(const Request& request, std::string_view name,
                             std::int64_t default_ns) {
    const std::string_view text = request.parameter(name);
    std::optional<std::int64_t> ns = text.empty() ? default_ns : api::parse_rfc3339_ns(text);
    if (!ns && text.size() > 10) ns = parse_as<std::int64_t>(text);
    if (ns) return std::clamp<std::int64_t>(*ns, 0, kLatestNs);
    const auto us = api::parse_time_us(text);
    if (!us) return reject("could not parse '" + std::string(name) + "' parameter as a time");
    return std::clamp<std::int64_t>(*us, 0, kLatestNs / 1'000) * 1'000;
}

Result<Duration> duration_of(const Request& request, std::string_view name, Duration fallback) {
    if (request.parameter(name).empty()) return fallback;
    const auto duration = api::parse_duration_or_seconds(request.parameter(name));
    if (!duration) return reject("could not parse '" + std::string(name) + "' as a duration");
    return *duration;
}

Result<TimeRange> range_of(const Request& request, Duration default_since) {
    const std::int64_t now_ns = milliseconds(request.now.ms).ns;
    TimeRange range;
    DLOG_TRY_ASSIGN(const Duration since, duration_of(request, "since", default_since));
    DLOG_TRY_ASSIGN(range.end_ns, time_of(request, "end", now_ns));
    DLOG_TRY_ASSIGN(range.start_ns,
                    time_of(request, "start", std::min(range.end_ns, now_ns) - since.ns));
    if (range.end_ns < range.start_ns) {
        return reject("end timestamp must not be before or equal to start time");
    }
    DLOG_TRY(check_length({range.end_ns - range.start_ns}));
    return range;
}

Result<std::int64_t> limit_of(const Request& request) {
    if (request.parameter("limit").empty()) return kLimitDefault;
    const std::int64_t limit = parse_as<std::int64_t>(request.parameter("limit")).value_or(0);
    if (limit <= 0) return reject("limit must be a positive value");
    if (limit <= kLimitMax) return limit;
    return reject("max entries limit per query exceeded, limit > max_entries_limit (" +
                  std::to_string(limit) + " > " + std::to_string(kLimitMax) + ')');
}

Result<Steps> steps_of(const Request& request, TimeRange range) {
    const std::int64_t length_ns = range.end_ns - range.start_ns;
    const Duration usual =
        seconds(std::max<std::int64_t>(length_ns / seconds(kStepsDefault).ns, 1));
    DLOG_TRY_ASSIGN(const Duration step, duration_of(request, "step", usual));
    if (step.ns <= 0) {
        return reject(
            "zero or negative query resolution step widths are not accepted. Try a positive "
            "integer");
    }
    if (length_ns / step.ns > kStepsMax) {
        return reject(
            "exceeded maximum resolution of 11,000 points per time series. Try increasing the "
            "value of the step parameter");
    }
    return Steps{range.start_ns, step, static_cast<std::size_t>(length_ns / step.ns) + 1};
}

/// An empty string selects all streams.
Result<std::vector<Matcher>> selector_of(std::string_view text) {
    return parse_selector(text.empty() ? "{}" : text);
}

// ---- Responses

std::string success(std::string data) {
    return json_object({{"status", json_string("success")}, {"data", std::move(data)}});
}

std::string query_result(std::string_view type, std::string result) {
    return success(json_object(
        {{"resultType", json_string(type)}, {"result", std::move(result)}, {"stats", "{}"}}));
}

std::string point_json(std::int64_t time_ns, double value) {
    const std::int64_t time_ms = time_ns / 1'000'000;
    return '[' + promql::plain_text(static_cast<double>(time_ms) / 1e3) + ",\"" +
           promql::plain_text(value) + "\"]";
}

std::string sample_json(const Labels& labels, std::int64_t time_ns, double value) {
    return json_object({{"metric", labels_json(labels)}, {"value", point_json(time_ns, value)}});
}

/// Groups lines with the same labels into one stream.
std::string streams_json(const std::vector<Entry>& entries) {
    std::map<std::string_view, std::vector<const Entry*>> streams;
    for (const Entry& entry : entries) streams[entry.labels].push_back(&entry);
    const auto value_json = [](const Entry* entry) {
        return "[\"" + std::to_string(entry->time_ns) + "\"," + json_string(entry->text) + ']';
    };
    return json_array(streams, [&](const auto& stream) {
        return json_object({{"stream", std::string(stream.first)},
                            {"values", json_array(stream.second, value_json)}});
    });
}

Result<std::string> matrix_json(const Matrix& matrix, const Steps& steps, const Source& source) {
    std::vector<std::string> series;
    for (const auto& [labels, points] : matrix) {
        DLOG_TRY(api::check_cancelled(source));
        std::vector<std::string> values;
        for (std::size_t step = 0; step < points.size(); ++step) {
            if (points[step]) values.push_back(point_json(steps.time_ns(step), *points[step]));
        }
        series.push_back(
            json_object({{"metric", labels_json(labels)}, {"values", json_array(values)}}));
    }
    return json_array(series);
}

// ---- Endpoints

Result<Matrix> bounded_result(const Expression& expression, const Steps& steps, Source& source) {
    DLOG_TRY_ASSIGN(Matrix matrix, evaluate(expression, steps, source));
    if (matrix.size() <= kSeriesMax) return matrix;
    return unexpected(api::over_limit("maximum of series (" + std::to_string(kSeriesMax) +
                                      ") reached for a single query"));
}

Result<std::string> query_range(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const Query query, parse_query(request.parameter("query")));
    DLOG_TRY_ASSIGN(const TimeRange range, range_of(request, kQuerySince));
    if (const auto* const expression = std::get_if<Expression>(&query)) {
        DLOG_TRY_ASSIGN(const Steps steps, steps_of(request, range));
        DLOG_TRY_ASSIGN(const Matrix matrix, bounded_result(*expression, steps, source));
        DLOG_TRY_ASSIGN(std::string json, matrix_json(matrix, steps, source));
        return query_result("matrix", std::move(json));
    }
    DLOG_TRY_ASSIGN(const std::int64_t limit, limit_of(request));
    const std::string direction = lower_ascii(request.parameter("direction"));
    const bool is_backward = direction.empty() || direction == "backward";
    if (!is_backward && direction != "forward")
        return reject("direction must be forward or backward");
    if (!request.parameter("interval").empty()) return reject("interval is not supported");
    DLOG_TRY_ASSIGN(const std::vector<Entry> entries,
                    read_entries(source, std::get<LogQuery>(query), range, limit, is_backward));
    return query_result("streams", streams_json(entries));
}

Result<std::string> query_instant(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const Query query, parse_query(request.parameter("query")));
    DLOG_TRY_ASSIGN(const std::int64_t time_ns,
                    time_of(request, "time", milliseconds(request.now.ms).ns));
    const auto* const expression = std::get_if<Expression>(&query);
    if (expression == nullptr) {
        return reject(
            "log queries are not supported as an instant query type, please change your query to "
            "a range query type");
    }
    const auto* const number = std::get_if<Number>(&expression->node);
    if (number != nullptr && !number->is_vector) {
        return query_result("scalar", point_json(time_ns, number->value));
    }
    DLOG_TRY_ASSIGN(const Matrix matrix,
                    bounded_result(*expression, {time_ns, seconds(1), 1}, source));
    return query_result("vector", json_array(matrix, [time_ns](const Matrix::value_type& series) {
                            return sample_json(series.first, time_ns, *series.second[0]);
                        }));
}

/// Lists the values of `label`, or all label names if `label` is not given.
Result<std::string> list_labels(const Request& request, Source& source,
                                std::optional<std::string_view> label) {
    DLOG_TRY_ASSIGN(const auto selector, selector_of(request.parameter("query")));
    DLOG_TRY_ASSIGN(const TimeRange range, range_of(request, kLabelsSince));
    DLOG_TRY_ASSIGN(const Streams streams, read_streams(source, selector, range, false));
    std::set<std::string_view> found;
    for (const auto& [labels, size] : streams) {
        for (const auto& [name, value] : labels) {
            if (!label || name == *label) found.insert(label ? value : name);
        }
    }
    return success(json_array(found, json_string));
}

Result<std::string> list_series(const Request& request, Source& source) {
    std::vector<std::string_view> matches = request.all_parameters("match[]");
    for (const std::string_view match : request.all_parameters("match")) matches.push_back(match);
    if (matches.empty()) matches.emplace_back();
    if (matches.size() > kMatchesMax) return reject("a request may have at most 16 selectors");
    DLOG_TRY_ASSIGN(const TimeRange range, range_of(request, kQuerySince));
    Streams all;
    for (const std::string_view match : matches) {
        DLOG_TRY_ASSIGN(const auto selector, selector_of(match));
        DLOG_TRY_ASSIGN(Streams streams, read_streams(source, selector, range, false));
        all.merge(streams);
    }
    return success(json_array(all, [](const auto& stream) { return labels_json(stream.first); }));
}

/// DLog has no Loki chunks, so each stream counts as one chunk.
Result<std::string> index_stats(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const auto selector, selector_of(request.parameter("query")));
    DLOG_TRY_ASSIGN(const TimeRange range, range_of(request, kQuerySince));
    DLOG_TRY_ASSIGN(const Streams streams, read_streams(source, selector, range, true));
    StreamSize sum;
    for (const auto& [labels, size] : streams) {
        sum.line_count += size.line_count;
        sum.bytes += size.bytes;
    }
    return json_object({{"streams", std::to_string(streams.size())},
                        {"chunks", std::to_string(streams.size())},
                        {"entries", std::to_string(sum.line_count)},
                        {"bytes", std::to_string(sum.bytes)}});
}

/// Returns the log volume in bytes, grouped by label values or label names, largest first.
Result<std::string> index_volume(const Request& request, Source& source) {
    DLOG_TRY_ASSIGN(const auto selector, selector_of(request.parameter("query")));
    DLOG_TRY_ASSIGN(const TimeRange range, range_of(request, kQuerySince));
    DLOG_TRY_ASSIGN(const std::int64_t limit, limit_of(request));
    const bool is_by_names = request.parameter("aggregateBy") == "labels";
    const auto given = split_at(request.parameter("targetLabels"), ',');
    std::set<std::string_view> targets(given.begin(), given.end());
    if (given.empty() && !is_by_names) {
        for (const Matcher& matcher : selector) targets.insert(matcher.name);
    }
    DLOG_TRY_ASSIGN(const Streams streams, read_streams(source, selector, range, true));
    std::map<Labels, std::int64_t> sums;
    for (const auto& [labels, size] : streams) {
        Labels group;
        for (const auto& [name, value] : labels) {
            if (!targets.empty() && !targets.contains(name)) continue;
            if (is_by_names) sums[Labels{{name, ""}}] += size.bytes;
            if (!is_by_names) group.emplace(name, value);
        }
        if (!group.empty()) sums[std::move(group)] += size.bytes;
    }
    std::vector<std::pair<std::int64_t, const Labels*>> volumes;
    for (const auto& [labels, bytes] : sums) volumes.emplace_back(bytes, &labels);
    std::ranges::sort(volumes, [](const auto& one, const auto& other) {
        return one.first != other.first ? one.first > other.first : *one.second < *other.second;
    });
    volumes.resize(std::min(volumes.size(), static_cast<std::size_t>(limit)));
    return query_result("vector", json_array(volumes, [&range](const auto& volume) {
                            return sample_json(*volume.second, range.end_ns,
                                               static_cast<double>(volume.first));
                        }));
}

/// Returns nothing if there is no such path.
std::optional<Result<std::string>> route(const Request& request, Source& source) {
    constexpr std::string_view kLabel = "label/";
    constexpr std::string_view kValues = "/values";
    if (!request.path.starts_with(kRoot)) return std::nullopt;
    std::string_view path = std::string_view(request.path).substr(kRoot.size());
    if (path == "query_range") return query_range(request, source);
    if (path == "query") return query_instant(request, source);
    if (path == "labels" || path == "label") return list_labels(request, source, std::nullopt);
    if (path == "series") return list_series(request, source);
    if (path == "index/stats") return index_stats(request, source);
    if (path == "index/volume") return index_volume(request, source);
    if (!path.starts_with(kLabel)) return std::nullopt;
    path.remove_prefix(kLabel.size());
    if (!path.ends_with(kValues)) return std::nullopt;
    return list_labels(request, source, path.substr(0, path.size() - kValues.size()));
}

}  // namespace

api::Response answer(const Request& request, Source& source) {
    auto body = route(request, source);
    if (!body) {
        return api::rejection(
            request.path, 404,
            "unknown path. Supported: query_range, query, labels, label/NAME/values, series, "
            "index/stats and index/volume. Send logs with OTLP, and tail them with /v1/subscribe");
    }
    if (!*body) return api::failure(request.path, body->error());
    return {.body = **std::move(body)};
}

}  // namespace dlog::logql
