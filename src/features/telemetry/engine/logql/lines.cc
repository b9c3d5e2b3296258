#include "telemetry/engine/logql/lines.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <variant>

#include "base/ascii.h"
#include "base/assert.h"
#include "base/joined.h"
#include "base/result.h"
#include "base/text.h"
#include "builtins/json_parts.h"
#include "telemetry/engine/logql/extractors.h"
#include "telemetry/engine/logql/indexed_words.h"
#include "telemetry/engine/logql/pipeline.h"
#include "wire/api/failure.h"
#include "wire/api/sql_text.h"

namespace dlog::logql {

namespace {

using api::text_at;
using api::text_literal;
using contract::Chunk;
using contract::Result;
using Take = std::function<Result<void>(Line&, Position)>;

/// The resource attributes that Loki turns into stream labels by default.
constexpr std::string_view kStreamLabels[] = {"cloud_availability_zone",
                                              "cloud_region",
                                              "container_name",
                                              "deployment_environment",
                                              "deployment_environment_name",
                                              "k8s_cluster_name",
                                              "k8s_container_name",
                                              "k8s_cronjob_name",
                                              "k8s_daemonset_name",
                                              "k8s_deployment_name",
                                              "k8s_job_name",
                                              "k8s_namespace_name",
                                              "k8s_pod_name",
                                              "k8s_replicaset_name",
                                              "k8s_statefulset_name",
                                              "service_instance_id",
                                              "service_name",
                                              "service_namespace"};
constexpr std::string_view kServiceLabel = "service_name";
constexpr std::string_view kUnknownService = "unknown_service";

constexpr char kSelectLines[] =
    "SELECT \"timestamp\", coalesce(extra_ns, 0)::INTEGER, _partition, _offset, service, resource, "
    "message, severity, attributes, "
    "scope, trace_id, span_id, event_name, severity_text, severity_number::TEXT "
    "FROM dlog_logs WHERE ";

enum Column : std::uint8_t {
    kTime,
    kExtraNs,
    kPartition,
    kOffset,
    kService,
    kResource,
    kMessage,
    kSeverity,
    kAttributes,
    kScope,
    kFirstLabel,
};
/// Label names for the columns starting at kFirstLabel.
constexpr std::string_view kColumnLabels[] = {"trace_id", "span_id", "event_name", "severity_text",
                                              "severity_number"};

/// Memory limit for a request's streams, and separately for the lines of its response.
constexpr std::size_t kHeldBytesMax = std::size_t{48} << 20;
/// A duplicate line is detected if it is within this many lines of the original.
constexpr std::size_t kCopyDistance = 200'000;
/// A search with a limit scans this time window first; each further window is ten times larger.
constexpr Duration kFirstWindow = seconds(10);

bool is_stream_label(std::string_view name) {
    return std::ranges::find(kStreamLabels, name) != std::end(kStreamLabels);
}

/// The labels and metadata shared by all lines of one resource.
struct Stream {
    Labels labels;
    Labels metadata;
    bool is_selected = false;
};

Stream stream_of(std::string_view service, std::string_view resource,
                 const std::vector<Matcher>& selector) {
    Stream stream;
    const Labels none;
    Line all(0, {}, none, nullptr);
    extract_members(resource, true, all);
    all.set(kServiceLabel, service.empty() ? kUnknownService : service);
    for (auto& [name, value] : all.labels()) {
        (is_stream_label(name) ? stream.labels : stream.metadata).emplace(name, std::move(value));
    }
    stream.is_selected = std::ranges::all_of(selector, [&stream](const Matcher& matcher) {
        return matcher.matches(label_of(stream.labels, matcher.name));
    });
    return stream;
}

/// A SQL prefilter: every row that matches the query satisfies it.
struct Condition {
    std::string sql;
    bool is_exact = true;  ///< True if every row that satisfies it also matches the query.

    void add(const Matcher& matcher) {
        const bool is_service = matcher.name == kServiceLabel;
        if (is_service && matcher.pattern && !matcher.is_negated && matcher.text == ".+") return;
        if (is_service && is_plain(matcher) && matcher.text != kUnknownService) {
            sql += " AND service = " + text_literal(matcher.text);
        } else {
            is_exact = false;
        }
    }

    void add(const LineFilter& filter) {
        if (filter.texts.empty() || !std::ranges::all_of(filter.texts, is_utf8)) {
            is_exact = false;
            return;
        }
        const auto contains = [](const std::string& text) {
            return "contains(coalesce(message, ''), " + text_literal(text) + ')';
        };
        sql += (filter.is_negated ? " AND NOT (" : " AND (") +
               joined(filter.texts, " OR ", contains) + ')';
    }

    /// Links from traces to logs filter by `trace_id`. If the column is empty, an attribute may
    /// hold the ID.
    void add(const LabelFilter& filter) {
        const auto* const matcher = std::get_if<Matcher>(&filter.test);
        if (matcher == nullptr || matcher->name != "trace_id" || !is_plain(*matcher)) return;
        sql += " AND coalesce(trace_id, '') IN ('', " + text_literal(matcher->text) + ')';
    }

    static bool is_plain(const Matcher& matcher) {
        return !matcher.pattern && !matcher.is_negated && is_utf8(matcher.text);
    }
};

Condition condition_of(const std::vector<Matcher>& selector, const std::vector<Stage>& stages,
                       TimeRange range) {
    DLOG_ASSERT(range.start_ns >= 0 && range.end_ns >= 0, range.start_ns, range.end_ns);
    Condition condition{
        api::time_condition(range.start_ns / 1'000, (range.end_ns + 999) / 1'000 - 1)};
    for (const Matcher& matcher : selector) condition.add(matcher);
    bool has_new_text = false;
    bool has_new_labels = false;
    for (const Stage& stage : stages) {
        if (const auto* const by_text = std::get_if<LineFilter>(&stage)) {
            if (has_new_text) condition.is_exact = false;
            if (!has_new_text) condition.add(*by_text);
        } else if (const auto* const by_label = std::get_if<LabelFilter>(&stage)) {
            condition.is_exact = false;
            if (!has_new_labels) condition.add(*by_label);
        } else {
            has_new_text = has_new_text || std::holds_alternative<LineFormat>(stage);
            has_new_labels = true;
        }
    }
    return condition;
}

/// Converts rows to lines, and calls `take` for each line that matches the query.
class LineReader {
  public:
    LineReader(api::Source& source, const LogQuery& query, const Names* wanted, Take take)
        : source_(source), query_(query), wanted_(wanted), take_(std::move(take)) {
        const auto is_at_hand = [](const std::string& name) {
            return is_stream_label(name) || name == "level" || name == "detected_level" ||
                   name == kErrorLabel;
        };
        needs_attributes_ = wanted == nullptr || !std::ranges::all_of(*wanted, is_at_hand);
    }

    /// `sql` is the part of the statement after WHERE.
    Result<void> read(TimeRange range, const std::string& sql) {
        const api::TakeRows take = [&](const Chunk& chunk) -> Result<void> {
            row_count_ += static_cast<std::int64_t>(chunk.row_count);
            for (std::size_t row = 0; row < chunk.row_count; ++row) {
                DLOG_TRY(read_row(range, chunk, row));
            }
            return {};
        };
        return api::read_rows(source_, kSelectLines + sql, take);
    }

    /// Includes the rows that were filtered out.
    [[nodiscard]] std::int64_t row_count() const { return row_count_; }

  private:
    Result<void> read_row(TimeRange range, const Chunk& chunk, std::size_t row) {
        DLOG_TRY(api::check_cancelled(source_));
        const std::int64_t time_ns =
            api::number_at<std::int64_t>(chunk, kTime, row) * 1'000 +
            std::clamp(api::number_at<std::int32_t>(chunk, kExtraNs, row), 0, 999);
        if (time_ns < range.start_ns || time_ns >= range.end_ns) return {};
        const Stream& stream = stream_at(chunk, row);
        if (!stream.is_selected) return {};
        // Leading line filters need no labels, so they run before the costly label extraction.
        const std::string_view text = text_at(chunk, kMessage, row);
        auto stage = query_.stages.begin();
        for (; stage != query_.stages.end() && std::holds_alternative<LineFilter>(*stage);
             ++stage) {
            if (!passes(std::get<LineFilter>(*stage), text)) return {};
            DLOG_TRY(api::check_cancelled(source_));
        }
        if (is_copy(time_ns, chunk, row)) return {};
        Line line(time_ns, text, stream.labels, wanted_);
        add_metadata(stream, chunk, row, line);
        for (; stage != query_.stages.end(); ++stage) {
            if (!run_stage(*stage, line)) return {};
            if (line.expanded_bytes() > Line::kExpandedBytesMax) {
                return unexpected(
                    api::over_limit("line_format and label_format produce more than 4 MiB for one "
                                    "log line: use fewer or shorter templates"));
            }
            DLOG_TRY(api::check_cancelled(source_));
        }
        return take_(line, {api::number_at<std::int32_t>(chunk, kPartition, row),
                            api::number_at<std::int64_t>(chunk, kOffset, row)});
    }

    const Stream& stream_at(const Chunk& chunk, std::size_t row) {
        const std::string_view service = text_at(chunk, kService, row);
        const std::string_view resource = text_at(chunk, kResource, row);
        // JSON never contains a NUL byte, so NUL is a safe separator.
        key_.assign(resource).append(1, '\0').append(service);
        if (const auto found = streams_.find(key_); found != streams_.end()) return found->second;
        if (stream_bytes_ > kHeldBytesMax) {
            streams_.clear();
            stream_bytes_ = 0;
        }
        const Stream& stream = streams_[key_] = stream_of(service, resource, query_.selector);
        stream_bytes_ += key_.size() + bytes_of(stream.labels) + bytes_of(stream.metadata);
        return stream;
    }

    /// Detects duplicate lines, which an exporter sends when it retries.
    bool is_copy(std::int64_t time_ns, const Chunk& chunk, std::size_t row) {
        auto hash = static_cast<std::uint64_t>(time_ns);
        for (std::size_t column = kService; column < chunk.columns.size(); ++column) {
            hash = hash * 0x9e3779b97f4a7c15 +
                   std::hash<std::string_view>()(text_at(chunk, column, row));
        }
        if (newer_lines_.size() == kCopyDistance) {
            std::swap(older_lines_, newer_lines_);
            newer_lines_.clear();
        }
        return older_lines_.contains(hash) || !newer_lines_.insert(hash).second;
    }

    /// Adds what Loki keeps as structured metadata.
    void add_metadata(const Stream& stream, const Chunk& chunk, std::size_t row, Line& line) const {
        const std::string_view severity = text_at(chunk, kSeverity, row);
        if (needs_attributes_ || severity.empty()) {
            for (const auto& [name, value] : stream.metadata) line.set(name, value);
            const std::string_view scope = text_at(chunk, kScope, row);
            const auto member = [scope](std::string_view key) {
                return builtins::member_of(scope, key).value_or("");
            };
            line.set("scope_name", builtins::as_text(member("name")).value_or(""));
            line.set("scope_version", builtins::as_text(member("version")).value_or(""));
            extract_members(member("attributes"), true, line);
            extract_members(text_at(chunk, kAttributes, row), true, line);
            // Stream labels come only from the resource, regardless of which labels are wanted.
            std::erase_if(line.labels(), [&stream](const Labels::value_type& label) {
                return is_stream_label(label.first) && !stream.labels.contains(label.first);
            });
            std::size_t column = kFirstLabel;
            for (const std::string_view name : kColumnLabels) {
                const std::string_view value = text_at(chunk, column++, row);
                if (!value.empty()) line.set(name, value);
            }
        }
        if (!severity.empty()) line.set("level", severity);
        const std::string level = lower_ascii(line.label("level"));
        line.set("detected_level", level.empty() ? "unknown" : level);
    }

    api::Source& source_;
    const LogQuery& query_;
    const Names* const wanted_;
    const Take take_;
    bool needs_attributes_ = true;
    std::int64_t row_count_ = 0;
    std::string key_;
    std::unordered_map<std::string, Stream> streams_;
    std::size_t stream_bytes_ = 0;
    std::unordered_set<std::uint64_t> older_lines_;
    std::unordered_set<std::uint64_t> newer_lines_;
};

/// Keeps the `limit` newest or oldest of the lines added to it.
class BestEntries {
  public:
    BestEntries(std::int64_t limit, bool is_backward) : limit_(limit), is_backward_(is_backward) {}

    [[nodiscard]] bool is_full() const { return std::ssize(entries_) >= limit_; }

    Result<void> add(Line& line, Position position) {
        if (is_full() && (is_backward_ ? line.time_ns() < worst()->time_ns
                                       : line.time_ns() > worst()->time_ns)) {
            return {};
        }
        const auto added = entries_.insert(
            {line.time_ns(), position, labels_json(line.labels()), std::string(line.text())});
        bytes_ += added->labels.size() + added->text.size();
        if (std::ssize(entries_) > limit_) {
            bytes_ -= worst()->labels.size() + worst()->text.size();
            entries_.erase(worst());
        }
        if (bytes_ <= kHeldBytesMax) return {};
        return unexpected(
            api::over_limit("the matching log lines exceed 48 MiB: lower the limit parameter"));
    }

    [[nodiscard]] std::vector<Entry> take() {
        std::vector<Entry> entries;
        while (!entries_.empty()) entries.push_back(std::move(entries_.extract(worst()).value()));
        bytes_ = 0;
        std::ranges::reverse(entries);
        return entries;
    }

  private:
    [[nodiscard]] std::multiset<Entry>::const_iterator worst() const {
        return is_backward_ ? entries_.begin() : std::prev(entries_.end());
    }

    const std::int64_t limit_;
    const bool is_backward_;
    std::multiset<Entry> entries_;
    std::size_t bytes_ = 0;
};

}  // namespace

Result<std::map<Labels, StreamSize>> read_streams(api::Source& source,
                                                  const std::vector<Matcher>& selector,
                                                  TimeRange range, bool wants_sizes) {
    const std::string sql =
        std::string("SELECT service, resource, ") +
        (wants_sizes ? "count(*), sum(strlen(message))::BIGINT" : "0::BIGINT, 0::BIGINT") +
        " FROM dlog_logs WHERE " + condition_of(selector, {}, range).sql +
        " GROUP BY service, resource";
    std::map<Labels, StreamSize> streams;
    std::size_t bytes = 0;
    const auto add = [&](const Chunk& chunk) -> Result<void> {
        for (std::size_t row = 0; row < chunk.row_count; ++row) {
            DLOG_TRY(api::check_cancelled(source));
            Stream stream = stream_of(text_at(chunk, 0, row), text_at(chunk, 1, row), selector);
            if (!stream.is_selected) continue;
            const auto [found, is_new] = streams.try_emplace(std::move(stream.labels));
            found->second.line_count += api::number_at<std::int64_t>(chunk, 2, row);
            found->second.bytes += api::number_at<std::int64_t>(chunk, 3, row);
            if (is_new) bytes += bytes_of(found->first);
            if (bytes <= kHeldBytesMax) continue;
            return unexpected(
                api::over_limit("too many streams: add label matchers, or shorten the time range"));
        }
        return {};
    };
    DLOG_TRY(api::read_rows(source, sql, add));
    return streams;
}

Result<void> read_lines(api::Source& source, const LogQuery& query, TimeRange range,
                        const Names* wanted, const std::function<Result<void>(Line&)>& take) {
    std::optional<Names> needed;
    if (wanted != nullptr) {
        needed = *wanted;
        needed->insert({std::string(kErrorLabel), "level"});
        add_labels_read(query.stages, *needed);
    }
    LineReader reader(source, query, needed ? &*needed : nullptr,
                      [&take](Line& line, Position) { return take(line); });
    const std::string indexed = index_condition(source, query.stages);
    return reader.read(range, condition_of(query.selector, query.stages, range).sql + indexed);
}

Result<std::vector<Entry>> read_entries(api::Source& source, const LogQuery& query, TimeRange range,
                                        std::int64_t limit, bool is_backward) {
    DLOG_ASSERT(limit > 0 && range.start_ns <= range.end_ns, limit);
    BestEntries best(limit, is_backward);
    const Take take = [&best](Line& line, Position position) { return best.add(line, position); };
    const Condition whole = condition_of(query.selector, query.stages, range);
    const std::string indexed = index_condition(source, query.stages);
    if (whole.is_exact) {
        // Read twice the limit, to allow for duplicates.
        const std::int64_t row_limit = 2 * limit;
        const char* const order = is_backward ? " ORDER BY 1 DESC, 2 DESC, 3 DESC, 4 DESC LIMIT "
                                              : " ORDER BY 1, 2, 3, 4 LIMIT ";
        LineReader sorted(source, query, nullptr, take);
        DLOG_TRY(sorted.read(range, whole.sql + indexed + order + std::to_string(row_limit)));
        std::vector<Entry> entries = best.take();
        // If too many rows were duplicates or just outside the time range, the result is
        // incomplete, and the windowed scan below runs instead.
        if (std::ssize(entries) == limit || sorted.row_count() < row_limit) return entries;
    }
    LineReader reader(source, query, nullptr, take);
    for (std::int64_t window_ns = kFirstWindow.ns; !best.is_full(); window_ns *= 10) {
        const bool is_last = window_ns >= range.end_ns - range.start_ns;
        TimeRange window = range;
        if (!is_last && is_backward) window.start_ns = range.end_ns -= window_ns;
        if (!is_last && !is_backward) window.end_ns = range.start_ns += window_ns;
        const Condition condition = condition_of(query.selector, query.stages, window);
        DLOG_TRY(reader.read(window, condition.sql + indexed));
        if (is_last) break;
    }
    return best.take();
}

}  // namespace dlog::logql
