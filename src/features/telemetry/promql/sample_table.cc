#include "telemetry/promql/sample_table.h"

#include <algorithm>
#include <cmath>
#include <memory>
#include <unordered_map>

#include "base/joined.h"
#include "base/result.h"
#include "statements/names/names.h"
#include "telemetry/histograms/json.h"
#include "wire/api/sql_text.h"
#include "wire/api/times.h"

namespace dlog::promql {
namespace {

// A user may have created the topic with other column types. The casts fix the in-memory types of
// the results.
constexpr std::string_view kSeriesColumns = "name::TEXT, labels::TEXT";
/// This column tells the engine not to sort the rows of clustered files by offset.
constexpr std::string_view kAnyOrder = "1 AS _any_order";

/// Longer lists slow a statement down more than they speed it up.
constexpr std::size_t kListedNamesMax = 500;
constexpr std::size_t kListedValuesMax = 8;
constexpr std::size_t kLabelConditionsMax = 8;
/// Memory limit for the cache of series keys seen by one statement.
constexpr std::size_t kKnownBytesMax = 16 << 20;

std::string time_condition(std::int64_t first_ms, std::int64_t last_ms) {
    const auto us_of = [](std::int64_t ms) {
        return std::clamp(ms, api::kEarliestUs / 1000, api::kLatestUs / 1000) * 1000;
    };
    return api::time_condition(us_of(first_ms), us_of(last_ms) + 999);
}

std::string offset_condition(const Offsets& offsets) {
    return " AND _partition = " + std::to_string(offsets.partition) +
           " AND _offset >= " + std::to_string(offsets.first) + " AND _offset < " +
           std::to_string(offsets.end);
}

/// Returns true if no JSON writer would escape any character of `value`.
bool is_plain(std::string_view value) {
    constexpr std::string_view kPlain =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:/ ";
    return !value.empty() && value.find_first_not_of(kPlain) == std::string_view::npos;
}

/// Builds substring searches on `labels`, which are much cheaper than parsing the JSON.
std::string label_conditions(const Filter& filter) {
    const auto search = [](const std::string& value) {
        return "contains(labels::TEXT, " + api::text_literal('"' + value + '"') + ')';
    };
    std::string all;
    std::size_t count = 0;
    for (const LabelTest& test : filter.tests()) {
        const std::vector<std::string>* values = test.values();
        if (test.name() == kNameLabel || values == nullptr || values->size() > kListedValuesMax ||
            !std::ranges::all_of(*values, is_plain) || ++count > kLabelConditionsMax)
            continue;
        all += " AND (" + joined(*values, " OR ", search) + ')';
    }
    return all;
}

template <class Names>
std::string name_condition(const Names& names) {
    if (names.empty()) return " AND false";
    if (names.size() > kListedNamesMax) return "";
    return " AND name IN (" + joined(names, ", ", api::text_literal) + ')';
}

Point point_at(const contract::Chunk& chunk, std::size_t row) {
    const auto us = api::number_at<std::int64_t>(chunk, 2, row);
    const std::int64_t ms = us / 1000 - (us % 1000 < 0 ? 1 : 0);
    if (api::number_at<bool>(chunk, 4, row)) return {ms, kAbsent};
    const auto value = api::number_at<double>(chunk, 3, row);
    return {ms, std::isnan(value) ? std::nan("") : value};
}

/// Passes one row of the statement of `read_earlier_deltas` to `take`, unless it is invalid.
Result<void> take_sum_at(const contract::Chunk& chunk, std::size_t row,
                         const SampleTable::TakeSum& take) {
    const auto labels = labels_of(api::text_at(chunk, 0, row), api::text_at(chunk, 1, row));
    if (!labels) return {};
    if (!chunk.columns[3].is_null_at(row)) {
        const auto sum = api::number_at<double>(chunk, 3, row);
        return take(*labels, std::isnan(sum) ? std::nan("") : sum, nullptr, 0);
    }
    const auto histogram = histograms::from_json(api::text_at(chunk, 2, row));
    if (!histogram) return {};
    return take(*labels, 0, &*histogram, api::number_at<double>(chunk, 4, row));
}

}  // namespace

std::string SampleTable::statement(std::string_view columns, std::string_view condition) const {
    return "SELECT " + std::string(columns) + " FROM " + relation_ + " WHERE " +
           std::string(condition);
}

std::string SampleTable::range_condition(const Selection& selection) const {
    return time_condition(selection.first_ms, selection.last_ms) +
           (part_ ? offset_condition(*part_) : "");
}

Result<std::string> SampleTable::condition(const Selection& selection) {
    const Filter& filter = selection.filter;
    std::string all = range_condition(selection);
    if (const std::vector<std::string>* listed = filter.names()) {
        all += name_condition(*listed);
    } else if (std::ranges::count(filter.tests(), kNameLabel, &LabelTest::name) > 0) {
        // Reading the names first is cheap, and avoids reading the rows of all other metrics.
        DLOG_TRY_ASSIGN(const std::set<std::string> found, names(selection));
        all += name_condition(found);
    }
    if (selection.step_ms > 0) {
        all += " AND ((" + std::to_string(selection.window_end_ms) +
               " - epoch_ms(\"timestamp\")) % " + std::to_string(selection.step_ms) + " < " +
               std::to_string(selection.window_ms);
        // A running total also needs the deltas between the windows.
        all += selection.keeps_deltas ? ")" : " OR " + column("delta_id") + " IS NOT NULL)";
    }
    return all + label_conditions(filter);
}

Result<std::set<std::string>> SampleTable::names(const Selection& selection) {
    std::set<std::string> found;
    const auto take = [&](const contract::Chunk& chunk) -> Result<void> {
        for (std::size_t row = 0; row < chunk.row_count; ++row) {
            const std::string_view name = api::text_at(chunk, 0, row);
            if (!name.empty() && selection.filter.passes_name(name)) found.emplace(name);
        }
        if (found.size() > kSeriesMax) return std::unexpected(too_many_series());
        return {};
    };
    const std::string times = range_condition(selection);
    DLOG_TRY(api::read_rows(source_, statement("DISTINCT name::TEXT", times), take));
    return found;
}

Result<void> SampleTable::read(const std::string& condition, const TakeSample& take) {
    const std::string columns = std::string(kSeriesColumns) + ", \"timestamp\"::TIMESTAMPTZ, " +
                                number() + ", is_stale::BOOLEAN, " + column("histogram") +
                                "::TEXT, " + column("delta_id") + "::BIGINT, " +
                                std::string(kAnyOrder);
    const auto take_rows = [&](const contract::Chunk& chunk) -> Result<void> {
        for (std::size_t row = 0; row < chunk.row_count; ++row) {
            SampleRow sample{api::text_at(chunk, 0, row), api::text_at(chunk, 1, row),
                             point_at(chunk, row)};
            if (chunk.columns[3].is_null_at(row) && !is_absent(sample.point.value)) {
                auto histogram = histograms::from_json(api::text_at(chunk, 5, row));
                if (!histogram) continue;
                sample.histogram = std::make_shared<const Histogram>(*std::move(histogram));
                sample.point.value = histogram_reference(0);
            }
            if (!chunk.columns[6].is_null_at(row) && !is_absent(sample.point.value))
                sample.delta_id = api::number_at<std::int64_t>(chunk, 6, row);
            DLOG_TRY(take(sample));
        }
        return {};
    };
    return api::read_rows(source_, statement(columns, condition), take_rows);
}

Result<std::size_t> SampleTable::select(const Selection& selection, SeriesSet& into) {
    DLOG_TRY_ASSIGN(const std::string where, condition(selection));
    std::unordered_map<std::string, Series*> known;  // null for a series that does not match
    std::size_t known_bytes = 0;
    std::size_t count = 0;
    std::string key;
    const auto take = [&](const SampleRow& row) -> Result<void> {
        if (known_bytes > kKnownBytesMax) {
            known.clear();
            known_bytes = 0;
        }
        row.write_key(key);
        const auto [found, is_new] = known.try_emplace(key);
        if (is_new) {
            known_bytes += key.size() + sizeof *found;
            DLOG_TRY(api::check_cancelled(source_));
            const std::optional<Labels> labels = labels_of(row.name, row.labels);
            if (!labels || !selection.filter.passes(*labels)) return {};
            DLOG_TRY_ASSIGN(found->second, into.find(*labels));
        }
        if (found->second == nullptr) return {};
        ++count;
        if (row.delta_id)
            return into.add_delta(*found->second, {row.point, *row.delta_id}, row.pool());
        return into.add(*found->second, {&row.point, 1}, row.pool());
    };
    DLOG_TRY(read(where, take));
    return count;
}

Result<void> SampleTable::each_series(const Selection& selection, const TakeLabels& take) {
    DLOG_TRY_ASSIGN(const std::string where, condition(selection));
    const auto take_rows = [&](const contract::Chunk& chunk) -> Result<void> {
        for (std::size_t row = 0; row < chunk.row_count; ++row) {
            DLOG_TRY(api::check_cancelled(source_));
            const auto labels = labels_of(api::text_at(chunk, 0, row), api::text_at(chunk, 1, row));
            if (labels && selection.filter.passes(*labels)) DLOG_TRY(take(*labels));
        }
        return {};
    };
    const std::string sql =
        statement("DISTINCT " + std::string(kSeriesColumns), where + " AND " + is_sample());
    return api::read_rows(source_, sql, take_rows);
}

Result<void> SampleTable::read_offsets(const Offsets& offsets, const TakeSample& take) {
    return read(time_condition(INT64_MIN, INT64_MAX) + offset_condition(offsets), take);
}

Result<void> SampleTable::read_earlier_deltas(const Selection& selection,
                                              const std::set<std::string>& names,
                                              const TakeSum& take) {
    const std::string distinct = statement(
        "DISTINCT name::TEXT AS name, labels::TEXT AS labels, epoch_ms(\"timestamp\"), delta_id, " +
            number() + " AS amount, CASE WHEN " + number() + " IS NULL THEN " +
            column("histogram") + "::TEXT END AS histogram",
        time_condition(INT64_MIN, selection.first_ms - 1) + name_condition(names) +
            label_conditions(selection.filter) +
            " AND delta_id IS NOT NULL AND is_stale IS NOT TRUE");
    const auto take_rows = [&](const contract::Chunk& chunk) -> Result<void> {
        for (std::size_t row = 0; row < chunk.row_count; ++row) {
            DLOG_TRY(check_cancelled());
            DLOG_TRY(take_sum_at(chunk, row, take));
        }
        return {};
    };
    return api::read_rows(source_,
                          "SELECT name, labels, histogram, sum(amount)::FLOAT8, count(*)::FLOAT8 "
                          "FROM (" +
                              distinct + ") AS deltas GROUP BY 1, 2, 3",
                          take_rows);
}

std::string SampleTable::is_sample() const {
    return "(" + number() + " IS NOT NULL OR is_stale OR " + column("histogram") + " IS NOT NULL)";
}

contract::Result<contract::TopicPtr> find_sample_topic(contract::Log& log) {
    return log.find(names::database_topic(log.database()).append(kSampleTopic));
}

}  // namespace dlog::promql
