#include "telemetry/promql/rows.h"

#include <algorithm>

#include "base/assert.h"
#include "base/result.h"
#include "base/sqlstate.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

/// Maximum number of warnings, and of infos, as in Prometheus.
constexpr std::size_t kNotesMax = 10;

/// The estimate includes a copy of the labels in a hash table.
std::size_t row_bytes(const Labels& labels, std::size_t step_count) {
    return 2 * (sizeof(Row) + labels.key().size()) + step_count * sizeof(double);
}

}  // namespace

void Row::put(std::size_t step, Value value) {
    values[step] = value.histogram != nullptr ? histogram_reference(step) : value.number;
    if (value.histogram != nullptr) histograms.resize(values.size());
    if (!histograms.empty()) histograms[step] = std::move(value.histogram);
}

Result<void> Context::set_histogram(Row& row, std::size_t step, Value value) {
    if (row.histograms.empty()) DLOG_TRY(hold(row.values.size() * sizeof(HistogramPtr)));
    if (value.histogram != nullptr) DLOG_TRY(hold(value.histogram->bytes()));
    row.put(step, std::move(value));
    return work(kHistogramWork);
}

Result<void> Context::hold(std::size_t bytes) {
    if (bytes > free_bytes()) return std::unexpected(too_many_samples());
    held_bytes_ += bytes;
    return work(bytes / sizeof(double));
}

void Context::release_to(std::size_t bytes) {
    DLOG_ASSERT(bytes <= held_bytes_, bytes, held_bytes_);
    held_bytes_ = bytes;
}

Result<void> Context::check_cancelled() {
    work_ = 0;
    if (!storage_.is_cancelled()) return {};
    return contract::fail(sqlstate::kQueryCanceled, "query was canceled in expression evaluation");
}

Result<Row> Context::new_row(Labels labels, std::size_t step_count) {
    DLOG_TRY(hold(row_bytes(labels, step_count)));
    return Row{std::move(labels), std::vector<double>(step_count, kAbsent)};
}

void Context::warn(const Expr& about, const std::string& text) {
    if (notes_.warnings.size() >= kNotesMax) return;
    notes_.warnings.insert("PromQL warning: " + text + " (" +
                           position_text(query_, about.position) + ')');
}

void Context::inform(const Expr& about, const std::string& text) {
    if (notes_.infos.size() >= kNotesMax) return;
    notes_.infos.insert("PromQL info: " + text + " (" + position_text(query_, about.position) +
                        ')');
}

void Context::check_quantile(const Expr& about, double quantile) {
    if (quantile >= 0 && quantile <= 1) return;
    warn(about, "quantile value should be between 0 and 1, got " + short_text(quantile));
}

std::size_t bytes_of(const Rows& rows) {
    std::size_t bytes = 0;
    for (const Row& row : rows) {
        bytes += row_bytes(row.labels, row.values.size());
        for (const HistogramPtr& histogram : row.histograms)
            bytes += sizeof histogram + (histogram != nullptr ? histogram->bytes() : 0);
    }
    return bytes;
}

std::unexpected<contract::Error> execution_error(std::string message) {
    return contract::fail(sqlstate::kDataException, std::move(message));
}

std::unexpected<contract::Error> same_labels_error() {
    return execution_error("vector cannot contain metrics with the same labelset");
}

Result<std::size_t> RowSet::find(const Labels& labels) {
    if (const auto found = indexes_.find(labels.key()); found != indexes_.end())
        return found->second;
    if (rows_.size() == kSeriesMax) return std::unexpected(too_many_series());
    DLOG_TRY_ASSIGN(Row row, context_.new_row(labels, step_count_));
    indexes_.emplace(labels.key(), rows_.size());
    rows_.push_back(std::move(row));
    return rows_.size() - 1;
}

void remove_empty_rows(Rows& rows) {
    std::erase_if(rows, [](const Row& row) { return std::ranges::all_of(row.values, is_absent); });
}

bool remove_histograms(Rows& rows) {
    bool had_any = false;
    for (Row& row : rows) {
        if (row.histograms.empty()) continue;
        had_any = had_any || std::ranges::any_of(row.values, is_histogram);
        std::ranges::replace_if(row.values, is_histogram, kAbsent);
        row.histograms = std::vector<HistogramPtr>();
    }
    return had_any;
}

Result<void> merge_same_labels(Rows& rows) {
    std::unordered_map<std::string_view, Row*> firsts;
    for (Row& row : rows) {
        const auto [first, is_new] = firsts.try_emplace(row.labels.key(), &row);
        if (is_new) continue;
        std::vector<double>& merged = first->second->values;
        DLOG_ASSERT(merged.size() == row.values.size(), merged.size(), row.values.size());
        for (std::size_t step = 0; step < merged.size(); ++step) {
            if (is_absent(row.values[step])) continue;
            if (!is_absent(merged[step])) return same_labels_error();
            first->second->put(step, row.at(step));
        }
        row.values.clear();
    }
    remove_empty_rows(rows);
    return {};
}

Result<void> drop_names(Rows& rows) {
    for (Row& row : rows) row.labels = row.labels.without_name();
    return merge_same_labels(rows);
}

Labels group_labels(const Labels& labels, const Grouping& grouping) {
    if (grouping.keeps) return labels.only(grouping.labels);
    return labels.without(grouping.labels).without_name();
}

}  // namespace dlog::promql
