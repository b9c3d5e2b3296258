#include "telemetry/promql/http_api.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/json.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "base/time_text.h"
#include "base/utf8.h"
#include "telemetry/histograms/json.h"
#include "telemetry/promql/evaluator.h"
#include "telemetry/promql/native.h"
#include "telemetry/promql/parser.h"
#include "telemetry/promql/samples.h"
#include "telemetry/promql/text.h"
#include "telemetry/promql/types.h"
#include "wire/api/failure.h"
#include "wire/api/sql_text.h"
#include "wire/api/times.h"

namespace dlog::promql {
namespace {

constexpr std::string_view kPrefix = "/api/v1/";
constexpr std::int64_t kStepsMax = 11'000;
constexpr std::size_t kSelectorsMax = 100;
constexpr std::size_t kExemplarsMax = 100'000;

/// Clients select features by this version, so it is the Prometheus version whose tests DLog
/// passes.
constexpr std::string_view kBuildInfo =
    R"({"version":"3.16.0","revision":"dlog","branch":"","buildUser":"","buildDate":"",)"
    R"("goVersion":""})";

std::unexpected<contract::Error> invalid(std::string_view parameter, const std::string& problem) {
    return std::unexpected(
        api::bad_request("invalid parameter " + quote(parameter) + ": " + problem));
}

std::unexpected<contract::Error> too_large() {
    return std::unexpected(api::over_limit("the response is too large: request less data"));
}

/// Appends the time in seconds, omitting a zero fraction.
void append_time(std::string& to, std::int64_t ms) {
    if (ms < 0) to += '-';
    const std::int64_t size = std::abs(ms);
    to += std::to_string(size / 1000);
    if (size % 1000 != 0) to.append(1, '.').append(std::to_string(1000 + size % 1000), 1);
}

void append_point(std::string& to, const Point& point) {
    to += '[';
    append_time(to, point.ms);
    to.append(",\"").append(value_text(point.value)).append("\"]");
}

/// Writes a histogram as the Prometheus API does, with the bounds of each bucket.
void append_histogram(std::string& to, const Histogram& histogram) {
    const auto number = [](double value) { return '"' + value_text(value) + '"'; };
    const auto bucket_json = [&](const histograms::Interval& bucket) {
        const auto [has_lower, has_upper] = closed_ends(histogram, bucket);
        return json_array({has_lower ? (has_upper ? "3" : "1") : "0", number(bucket.lower),
                           number(bucket.upper), number(bucket.count)});
    };
    to += R"({"count":)" + number(histogram.count) + R"(,"sum":)" + number(histogram.sum);
    if (const auto buckets = histogram.intervals(); !buckets.empty())
        to += R"(,"buckets":)" + json_array(buckets, bucket_json);
    to += '}';
}

using AppendHistogram = void (*)(std::string& to, const Histogram& histogram);

/// Appends the member that holds the floats of a series, or its histograms, if it has any.
void append_points(std::string& to, const Series& series, Type type, AppendHistogram histogram) {
    const bool is_list = type == Type::kMatrix;
    bool is_first = true;
    for (const Point& point : series.points) {
        if (is_histogram(point.value) != (histogram != nullptr)) continue;
        to += ',';
        if (std::exchange(is_first, false))
            to.append(histogram ? "\"histogram" : "\"value").append(is_list ? "s\":[" : "\":");
        if (histogram == nullptr) {
            append_point(to, point);
        } else {
            append_time(to += '[', point.ms);
            histogram(to += ',', *histogram_of(point.value, series.histograms));
            to += ']';
        }
        if (to.size() > api::kBodyBytesMax) return;
    }
    if (is_list && !is_first) to += ']';
}

void append_series(std::string& to, const Series& series, Type type, AppendHistogram histogram) {
    to += R"({"metric":)";
    series.labels.append_json(to);
    append_points(to, series, type, nullptr);
    if (!series.histograms.empty()) append_points(to, series, type, histogram);
    to += '}';
}

/// Clients escape the name `a.b_c` as `U__a_2e_b__c` in a path. Other strings are unchanged.
std::string unescape_name(std::string_view written) {
    if (!written.starts_with("U__")) return std::string(written);
    std::string name;
    for (std::size_t i = 3; i < written.size(); ++i) {
        if (written[i] != '_') {
            name += written[i];
            continue;
        }
        const std::size_t end = written.find('_', i + 1);
        if (end == std::string_view::npos) return std::string(written);
        std::uint32_t code = '_';
        const char* last = written.data() + end;
        if (std::from_chars(written.data() + i + 1, last, code, 16).ptr != last)
            return std::string(written);
        append_utf8(name, code);
        i = end;
    }
    return name;
}

struct Exemplar {
    std::int64_t ms = 0;
    std::string labels;  ///< JSON
    std::string value;

    auto operator<=>(const Exemplar&) const = default;
};
using Exemplars = std::map<Labels, std::set<Exemplar>>;

/// Reads an exemplar's time, value and labels from the text columns 2 to 4.
std::optional<Exemplar> exemplar_at(const contract::Chunk& chunk, std::size_t row) {
    const auto ms = parse_rfc3339(api::text_at(chunk, 2, row));
    const std::optional<double> value = parse_value(api::text_at(chunk, 3, row));
    const std::string_view json = api::text_at(chunk, 4, row);
    const std::optional<Labels> labels = Labels::from_json("", json.empty() ? "{}" : json);
    if (!ms || !value || !labels) return std::nullopt;
    Exemplar exemplar{.ms = *ms, .labels = "", .value = value_text(*value)};
    labels->append_json(exemplar.labels);
    return exemplar;
}

/// Handles one request. Each endpoint's method appends the response's "data" member to `body_`.
class Handler {
  public:
    Handler(const api::Request& request, api::Source& source, const Resources& resources)
        : request_(request),
          source_(source),
          bytes_max_(resources.bytes_max),
          samples_(source, resources.log,
                   request.parameter("nocache") == "1" ? nullptr : resources.view, request.now) {}

    [[nodiscard]] bool can_retry() const { return was_packed_ || samples_.can_retry(); }

    api::Response answer() {
        const std::optional<Result<void>> done = route();
        if (!done) return api::rejection(request_.path, 404, "unknown path");
        // A statement fails if its records are packed before it has read them.
        if (!*done && done->error().sqlstate == sqlstate::kSnapshotTooOld)
            was_packed_ = samples_.packs().advance().has_value();
        if (!*done) return api::failure(request_.path, done->error());
        if (const Result<void> checked = check_packs(); !checked)
            return api::failure(request_.path, checked.error());
        if (!notes_.warnings.empty())
            body_ += R"(,"warnings":)" + json_array(notes_.warnings, json_string);
        if (!notes_.infos.empty()) body_ += R"(,"infos":)" + json_array(notes_.infos, json_string);
        body_ += '}';
        return {.body = std::move(body_)};
    }

  private:
    Result<void> check_packs() {
        DLOG_TRY_ASSIGN(was_packed_, samples_.packs().advance());
        if (was_packed_) {
            return contract::fail(sqlstate::kSerializationFailure,
                                  "the samples were being packed during the request",
                                  "Send the request again.");
        }
        const std::string_view warning = samples_.packs().warning();
        if (!warning.empty()) notes_.warnings.emplace(warning);
        return {};
    }

    std::optional<Result<void>> route() {
        DLOG_ASSERT(request_.path.starts_with(kPrefix), request_.path);
        std::string_view path = std::string_view(request_.path).substr(kPrefix.size());
        if (path == "query") return instant_query();
        if (path == "query_range") return range_query();
        if (path == "series") return series();
        if (path == "labels") return label_texts("");
        if (path == "metadata") return metadata();
        if (path == "query_exemplars") return exemplars();
        if (path == "status/buildinfo") {
            body_ += kBuildInfo;
            return Result<void>();
        }
        constexpr std::string_view kBefore = "label/";
        constexpr std::string_view kAfter = "/values";
        if (!path.starts_with(kBefore)) return std::nullopt;
        path.remove_prefix(kBefore.size());
        if (!path.ends_with(kAfter)) return std::nullopt;
        path.remove_suffix(kAfter.size());
        return label_values(unescape_name(path));
    }

    // ---- Request parameter parsing

    [[nodiscard]] Result<std::int64_t> time(std::string_view name,
                                            std::optional<std::int64_t> otherwise) const {
        const std::string_view text = request_.parameter(name);
        if (text.empty() && otherwise) return *otherwise;
        // Prometheus' Go client sends these years to mean "unbounded".
        if (text.starts_with("-292273086-")) return -kTimeMsMax;
        if (text.starts_with("292277025-")) return kTimeMsMax;
        if (const std::optional<double> seconds = api::parse_number(text)) {
            constexpr auto kMax = static_cast<double>(kTimeMsMax);
            return std::llround(std::clamp(*seconds * 1000, -kMax, kMax));
        }
        if (const auto ms = parse_rfc3339(text)) return *ms;
        return invalid(name, "cannot parse " + quote(text) + " to a valid timestamp");
    }

    [[nodiscard]] Result<std::int64_t> duration(std::string_view name) const {
        const std::string_view text = request_.parameter(name);
        const std::optional<double> seconds = api::parse_number(text);
        if (seconds && std::fabs(*seconds) * 1000 <= static_cast<double>(kDurationMsMax))
            return std::llround(*seconds * 1000);
        if (const auto ms = parse_duration(text)) return *ms;
        return invalid(name, "cannot parse " + quote(text) + " to a valid duration");
    }

    [[nodiscard]] Result<std::size_t> limit() const {
        if (request_.parameter("limit").empty()) return SIZE_MAX;
        const std::optional<std::int64_t> count =
            parse_as<std::int64_t>(request_.parameter("limit"));
        if (!count) return invalid("limit", "limit must be a number");
        if (*count < 0) return invalid("limit", "limit must be non-negative");
        return *count == 0 ? SIZE_MAX : static_cast<std::size_t>(*count);
    }

    /// Returns how many of `count` results to include, and adds a warning if that truncates them.
    std::size_t limited(std::size_t count, std::size_t most) {
        if (count > most) notes_.warnings.insert("results truncated due to limit");
        return std::min(count, most);
    }

    [[nodiscard]] Result<Expr> expression() const {
        auto expr = parse(request_.parameter("query"));
        if (!expr) return invalid("query", expr.error());
        return *std::move(expr);
    }

    [[nodiscard]] Result<Selection> selection(const Filter& filter) const {
        DLOG_TRY_ASSIGN(const std::int64_t first_ms, time("start", -kTimeMsMax));
        DLOG_TRY_ASSIGN(const std::int64_t last_ms, time("end", kTimeMsMax));
        return Selection{filter, first_ms, last_ms};
    }

    /// Charges one result list item against the memory limit.
    Result<void> hold(std::size_t text_bytes) {
        constexpr std::size_t kNodeBytes = 80;
        held_bytes_ += text_bytes + kNodeBytes;
        if (held_bytes_ > std::min(bytes_max_, api::kBodyBytesMax)) return too_large();
        return {};
    }

    // ---- Query endpoints

    Result<void> instant_query() {
        DLOG_TRY_ASSIGN(const std::int64_t ms, time("time", request_.now.ms));
        return run({.text = request_.parameter("query"), .start_ms = ms, .end_ms = ms});
    }

    Result<void> range_query() {
        Query query{.text = request_.parameter("query")};
        DLOG_TRY_ASSIGN(query.start_ms, time("start", std::nullopt));
        DLOG_TRY_ASSIGN(query.end_ms, time("end", std::nullopt));
        if (query.end_ms < query.start_ms)
            return invalid("end", "end timestamp must not be before start time");
        DLOG_TRY_ASSIGN(query.step_ms, duration("step"));
        if (query.step_ms <= 0) {
            return invalid("step",
                           "zero or negative query resolution step widths are not "
                           "accepted. Try a positive integer");
        }
        if ((query.end_ms - query.start_ms) / query.step_ms > kStepsMax) {
            return std::unexpected(
                api::bad_request("exceeded maximum resolution of 11,000 points per timeseries. Try "
                                 "decreasing the query resolution (?step=XX)"));
        }
        return run(query);
    }

    Result<void> run(Query query) {
        DLOG_TRY_ASSIGN(const std::size_t most, limit());
        // The node enforces the timeout but ignores an unparsable value, so validate it here.
        if (!request_.parameter("timeout").empty()) DLOG_TRY(duration("timeout"));
        if (!request_.parameter("lookback_delta").empty()) {
            DLOG_TRY_ASSIGN(const std::int64_t lookback_ms, duration("lookback_delta"));
            if (lookback_ms > 0) query.lookback_ms = lookback_ms;
        }
        query.bytes_max = bytes_max_;
        DLOG_TRY_ASSIGN(const Expr expr, expression());
        if (query.step_ms > 0 && expr.type != Type::kScalar && expr.type != Type::kVector) {
            return invalid("query", "invalid expression type " + quote(type_text(expr.type)) +
                                        " for range query, must be Scalar or instant Vector");
        }
        DLOG_TRY_ASSIGN(QueryResult result, evaluate(expr, query, samples_));
        notes_ = std::move(result.notes);
        result.series.resize(limited(result.series.size(), most));
        DLOG_TRY(append_result(result, query.start_ms));
        if (!request_.parameter("stats").empty()) append_counts();
        body_ += '}';
        return {};
    }

    Result<void> append_result(const QueryResult& result, std::int64_t ms) {
        constexpr std::string_view kNames[] = {"scalar", "vector", "matrix", "string"};  // by Type
        body_ += R"({"resultType":)" + json_string(kNames[static_cast<std::size_t>(result.type)]) +
                 R"(,"result":)";
        if (result.type == Type::kScalar) {
            append_point(body_, result.series.front().points.front());
            return {};
        }
        body_ += '[';
        if (result.type == Type::kString) {
            append_time(body_, ms);
            body_ += ',' + json_string(result.text);
        }
        // Recording rules need the schema and the zero threshold, which the standard form lacks.
        const AppendHistogram histogram = request_.parameter("histograms") == "stored"
                                              ? histograms::append_json
                                              : append_histogram;
        for (const Series& one : result.series) {
            DLOG_TRY(api::check_cancelled(source_));
            if (&one != result.series.data()) body_ += ',';
            append_series(body_, one, result.type, histogram);
            if (body_.size() > api::kBodyBytesMax) return too_large();
        }
        body_ += ']';
        return {};
    }

    void append_counts() {
        const Samples::Counts counts = samples_.counts();
        body_ += R"(,"stats":{"samples":)" +
                 json_object({{"fromView", std::to_string(counts.from_view)},
                              {"fromSql", std::to_string(counts.from_sql)},
                              {"intoView", std::to_string(counts.into_view)}}) +
                 '}';
    }

    // ---- Series and label endpoints

    /// Calls `take` for each `match[]`, or with a selection of all series if none is given.
    Result<void> each_selection(const std::function<Result<void>(const Selection&)>& take) {
        const std::vector<std::string_view> texts = request_.all_parameters("match[]");
        if (texts.size() > kSelectorsMax)
            return invalid("match[]", "at most " + std::to_string(kSelectorsMax) + " are allowed");
        if (texts.empty()) {
            const Filter all;
            DLOG_TRY_ASSIGN(const Selection wanted, selection(all));
            return take(wanted);
        }
        for (const std::string_view text : texts) {
            DLOG_TRY(api::check_cancelled(source_));
            const auto matchers = parse_selector(text);
            if (!matchers) return invalid("match[]", matchers.error());
            const auto filter = Filter::make(*matchers);
            if (!filter) return invalid("match[]", filter.error());
            if (filter->passes(Labels()))
                return invalid("match[]", "match[] must contain at least one non-empty matcher");
            DLOG_TRY_ASSIGN(const Selection wanted, selection(*filter));
            DLOG_TRY(take(wanted));
        }
        return {};
    }

    /// Adds an item, keeping only the first `most` items plus one to detect truncation. A request
    /// with a limit therefore needs little memory.
    template <class Item>
    Result<void> keep(std::set<Item>& items, Item item, std::size_t bytes, std::size_t most) {
        if (!items.insert(std::move(item)).second) return {};
        if (items.size() - 1 <= most) return hold(bytes);
        items.erase(std::prev(items.end()));
        return {};
    }

    template <class Item, class JsonOf>
    void append_list(std::set<Item>& items, std::size_t most, JsonOf json_of) {
        for (const std::size_t count = limited(items.size(), most); items.size() > count;)
            items.erase(std::prev(items.end()));
        body_ += json_array(items, json_of);
        if (!request_.parameter("stats").empty()) append_counts();
    }

    Result<void> series() {
        if (request_.all_parameters("match[]").empty())
            return std::unexpected(api::bad_request("no match[] parameter provided"));
        DLOG_TRY_ASSIGN(const std::size_t most, limit());
        std::set<Labels> found;
        const auto take = [&](const Labels& labels) {
            return keep(found, labels, labels.key().size(), most);
        };
        DLOG_TRY(each_selection(
            [&](const Selection& wanted) { return samples_.each_series(wanted, take); }));
        append_list(found, most, [](const Labels& labels) {
            std::string json;
            labels.append_json(json);
            return json;
        });
        return {};
    }

    /// Lists the values of a label, or the label names if `name` is empty.
    Result<void> label_texts(std::string_view name) {
        DLOG_TRY_ASSIGN(const std::size_t most, limit());
        std::set<std::string> texts;
        const auto take = [&](std::string_view text) {
            return keep(texts, std::string(text), text.size(), most);
        };
        DLOG_TRY(each_selection(
            [&](const Selection& wanted) { return samples_.each_label(wanted, name, take); }));
        append_list(texts, most, json_string);
        return {};
    }

    Result<void> label_values(const std::string& name) {
        if (!is_label_name(name))
            return std::unexpected(api::bad_request("invalid label name: " + quote(name)));
        return label_texts(name);
    }

    // ---- Metadata and exemplar endpoints

    Result<void> metadata() {
        std::string sql =
            "SELECT name::TEXT, type::TEXT, unit::TEXT, help::TEXT FROM dlog_metrics_metadata";
        if (const std::string_view metric = request_.parameter("metric"); !metric.empty())
            sql += " WHERE name = " + api::text_literal(metric);
        sql += " ORDER BY 1";
        if (const std::string_view text = request_.parameter("limit"); !text.empty()) {
            // For this endpoint, a limit of 0 returns nothing and a negative limit returns
            // everything.
            const std::optional<std::int64_t> count = parse_as<std::int64_t>(text);
            if (!count) return std::unexpected(api::bad_request("limit must be a number"));
            if (*count >= 0)
                sql += " LIMIT " + std::to_string(std::min<std::int64_t>(*count, INT32_MAX));
        }
        body_ += '{';
        const auto take = [&](const contract::Chunk& chunk) -> Result<void> {
            for (std::size_t row = 0; row < chunk.row_count; ++row) {
                const std::string_view type = api::text_at(chunk, 1, row);
                if (body_.back() != '{') body_ += ',';
                body_ += json_string(api::text_at(chunk, 0, row)) + ":[" +
                         json_object({{"type", json_string(type.empty() ? "unknown" : type)},
                                      {"unit", json_string(api::text_at(chunk, 2, row))},
                                      {"help", json_string(api::text_at(chunk, 3, row))}}) +
                         ']';
                if (body_.size() > api::kBodyBytesMax) return too_large();
            }
            return {};
        };
        DLOG_TRY(api::read_rows(source_, sql, take));
        body_ += '}';
        return {};
    }

    Result<void> read_exemplars(const Selection& wanted, Exemplars& into) {
        DLOG_TRY_ASSIGN(const std::string relation,
                        samples_.packs().relation(packs::kHasExemplars,
                                                  {wanted.first_ms, wanted.last_ms + kLookbackMs}));
        SampleTable table(source_);
        table.read_from(relation);
        // An exemplar is stored with the next sample of its series, so read past the end of the
        // time range.
        Selection rows = wanted;
        rows.last_ms += kLookbackMs;
        DLOG_TRY(samples_.take_snapshot());
        DLOG_TRY_ASSIGN(const std::string condition, table.condition(rows));
        const std::string sql =
            "SELECT name::TEXT, labels::TEXT, (e->>'timestamp')::TEXT, (e->>'value')::TEXT, "
            "(e->'labels')::TEXT FROM (SELECT name, labels, "
            "unnest(json_extract(exemplars, '$[*]')) AS e FROM " +
            relation + " WHERE exemplars IS NOT NULL AND " + condition + ") AS found";
        const auto take = [&](const contract::Chunk& chunk) -> Result<void> {
            for (std::size_t row = 0; row < chunk.row_count; ++row) {
                DLOG_TRY(api::check_cancelled(source_));
                const auto labels =
                    labels_of(api::text_at(chunk, 0, row), api::text_at(chunk, 1, row));
                if (!labels || !wanted.filter.passes(*labels)) continue;
                std::optional<Exemplar> found = exemplar_at(chunk, row);
                if (!found || found->ms < wanted.first_ms || found->ms > wanted.last_ms) continue;
                if (++exemplar_count_ > kExemplarsMax) return too_large();
                DLOG_TRY(hold(labels->key().size() + found->labels.size()));
                into[*labels].insert(*std::move(found));
            }
            return {};
        };
        DLOG_TRY(api::read_rows(source_, sql, take));
        return samples_.take_snapshot();
    }

    Result<void> exemplars() {
        DLOG_TRY_ASSIGN(const Expr expr, expression());
        Exemplars found;
        for (const Matchers& matchers : selectors_of(expr)) {
            const auto filter = Filter::make(matchers);
            if (!filter) return invalid("query", filter.error());
            DLOG_TRY_ASSIGN(const Selection wanted, selection(*filter));
            if (wanted.last_ms < wanted.first_ms)
                return invalid("end", "end timestamp must not be before start timestamp");
            DLOG_TRY(read_exemplars(wanted, found));
        }
        const auto json_of = [](const Exemplar& exemplar) {
            std::string seconds;
            append_time(seconds, exemplar.ms);
            return json_object({{"labels", exemplar.labels},
                                {"value", json_string(exemplar.value)},
                                {"timestamp", seconds}});
        };
        body_ += json_array(found, [&](const auto& one) {
            std::string labels;
            one.first.append_json(labels);
            return json_object(
                {{"seriesLabels", labels}, {"exemplars", json_array(one.second, json_of)}});
        });
        return {};
    }

    const api::Request& request_;
    api::Source& source_;
    const std::size_t bytes_max_;
    Samples samples_;
    bool was_packed_ = false;
    std::string body_ = R"({"status":"success","data":)";
    Notes notes_;
    std::size_t held_bytes_ = 0;
    std::size_t exemplar_count_ = 0;
};

}  // namespace

api::Response answer(const api::Request& request, api::Source& source, const Resources& resources) {
    // An attempt discards at most one corrupt block, so the last ones must not depend on the cache.
    constexpr int kCachedAttemptsMax = 2;
    constexpr int kAttemptsMax = 5;
    Resources used = resources;
    for (int attempt = 1;; ++attempt) {
        Handler handler(request, source, used);
        api::Response response = handler.answer();
        if (!handler.can_retry() || attempt == kAttemptsMax) return response;
        if (attempt == kCachedAttemptsMax) used.view = nullptr;
    }
}

}  // namespace dlog::promql
