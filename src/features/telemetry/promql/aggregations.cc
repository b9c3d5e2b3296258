// sum, topk, count_values and the other aggregations across series.
#include <algorithm>
#include <cmath>
#include <tuple>

#include "base/assert.h"
#include "base/result.h"
#include "telemetry/promql/native.h"
#include "telemetry/promql/operations.h"
#include "telemetry/promql/statistics.h"
#include "telemetry/promql/text.h"

namespace dlog::promql {
namespace {

struct Group {
    Labels labels;
    std::vector<Row*> rows = {};
};

/// Returns the groups in order of first appearance.
Result<std::vector<Group>> groups_of(const Operation& operation) {
    std::vector<Group> groups;
    std::unordered_map<std::string, std::size_t> indexes;
    for (Row& row : operation.operands.back()) {
        DLOG_TRY(operation.context.work(row.labels.key().size()));
        Labels labels = group_labels(row.labels, operation.expr.grouping);
        const auto [found, is_new] = indexes.try_emplace(labels.key(), groups.size());
        if (is_new) groups.push_back({std::move(labels)});
        groups[found->second].rows.push_back(&row);
    }
    return groups;
}

/// Computes `sum` or `avg` at a step at which the group has a histogram.
Result<Value> reduce_histograms(const Operation& operation, const Group& group, std::size_t step) {
    DLOG_TRY(operation.context.work(group.rows.size() * kHistogramWork));
    const Expr& vector = operation.expr.operands[0];
    std::vector<const Histogram*> all;
    for (const Row* row : group.rows) {
        if (is_histogram(row->values[step])) all.push_back(row->histograms[step].get());
        if (!is_float(row->values[step])) continue;
        operation.context.warn(vector,
                               "encountered a mix of histograms and floats for aggregation");
        return Value();
    }
    return HistogramMath(operation.context, vector, group.rows.back()->labels)
        .total(all, operation.expr.text == "avg");
}

/// Replaces `values` by those that the group has at a step.
void collect_values(const Group& group, std::size_t step, std::vector<double>& values) {
    values.clear();
    for (const Row* row : group.rows) {
        if (!is_absent(row->values[step])) values.push_back(row->values[step]);
    }
}

Result<Row> reduce_group(const Operation& operation, const Group& group, Statistic statistic) {
    const bool has_parameter = operation.operands.size() == 2;
    const bool adds = operation.expr.text == "sum" || operation.expr.text == "avg";
    DLOG_TRY_ASSIGN(Row result, operation.context.new_row(group.labels, operation.grid.count));
    std::vector<double> values;
    for (std::size_t step = 0; step < operation.grid.count; ++step) {
        DLOG_TRY(operation.context.work(group.rows.size()));
        collect_values(group, step, values);
        if (values.empty()) continue;
        if (adds && std::ranges::any_of(values, is_histogram)) {
            DLOG_TRY_ASSIGN(Value total, reduce_histograms(operation, group, step));
            DLOG_TRY(operation.context.set(result, step, std::move(total)));
            continue;
        }
        result.values[step] = statistic(values, has_parameter ? operation.scalar(0)[step] : 0);
    }
    return result;
}

Result<Rows> reduce(const Operation& operation) {
    const Statistic statistic = find_statistic(operation.expr.text);
    DLOG_ASSERT(statistic != nullptr, operation.expr.text);
    if (operation.operands.size() == 2) {
        for (const double share : operation.scalar(0))
            operation.context.check_quantile(operation.expr.operands[0], share);
    }
    DLOG_TRY_ASSIGN(const std::vector<Group> groups, groups_of(operation));
    Rows rows;
    for (const Group& group : groups) {
        DLOG_TRY_ASSIGN(Row result, reduce_group(operation, group, statistic));
        rows.push_back(std::move(result));
    }
    return rows;
}

Result<void> check_counts(const std::vector<double>& counts) {
    constexpr double kLimit = 0x1p63 - 1024;  // the largest double that fits in int64
    for (const double count : counts) {
        if (std::isnan(count)) return execution_error("Parameter value is NaN");
        if (count >= kLimit)
            return execution_error("Scalar value " + value_text(count) + " overflows int64");
    }
    return {};
}

/// Implements topk and bottomk. An instant query returns each group's rows in rank order.
Result<Rows> keep_best(const Operation& operation) {
    const std::vector<double>& counts = operation.scalar(0);
    DLOG_TRY(check_counts(counts));
    const double sign = operation.expr.text == "topk" ? -1 : 1;
    DLOG_TRY_ASSIGN(const std::vector<Group> groups, groups_of(operation));
    Rows rows;
    std::vector<Row*> ranked;
    for (const Group& group : groups) {
        for (std::size_t step = 0; step < counts.size(); ++step) {
            DLOG_TRY(operation.context.work(group.rows.size()));
            ranked = group.rows;
            std::erase_if(ranked, [&](const Row* row) { return is_absent(row->values[step]); });
            // NaN ranks last for both topk and bottomk. Ties go to the earlier row.
            const auto rank = [&](const Row* row) {
                const double value = row->values[step];
                return std::tuple(std::isnan(value), std::isnan(value) ? 0 : sign * value, row);
            };
            const double count = std::clamp(counts[step], 0.0, static_cast<double>(ranked.size()));
            const auto end = ranked.begin() + static_cast<std::ptrdiff_t>(count);
            std::ranges::partial_sort(ranked, end, {}, rank);
            for (auto lost = end; lost != ranked.end(); ++lost) (*lost)->values[step] = kAbsent;
        }
        for (Row* row : counts.size() == 1 ? ranked : group.rows) rows.push_back(std::move(*row));
    }
    return rows;
}

/// Returns the labels of `row`, and its value at a step as the label `name`.
Result<Labels> labels_with_value(Context& context, const Row& row, std::size_t step,
                                 const std::string& name) {
    DLOG_TRY(context.work(row.labels.key().size() + name.size()));
    const double value = row.values[step];
    const std::string text =
        is_histogram(value) ? histogram_text(*row.histograms[step]) : plain_text(value);
    DLOG_TRY(context.work(text.size()));
    return row.labels.with(name, text);
}

Result<Rows> count_values(const Operation& operation) {
    const std::string& name = operation.expr.operands[0].text;
    if (!is_label_name(name)) return execution_error("invalid label name " + quote(name));
    Grouping grouping = operation.expr.grouping;
    if (grouping.keeps)
        grouping.labels.insert(std::ranges::lower_bound(grouping.labels, name), name);
    RowSet results(operation.context, operation.grid.count);
    for (const Row& row : operation.operands[1]) {
        std::uint64_t last_bits = kAbsentBits;
        std::size_t result = 0;
        for (std::size_t step = 0; step < row.values.size(); ++step) {
            const double value = row.values[step];
            if (is_absent(value)) continue;
            if (const auto bits = std::bit_cast<std::uint64_t>(value); bits != last_bits) {
                last_bits = bits;
                DLOG_TRY_ASSIGN(const Labels labels,
                                labels_with_value(operation.context, row, step, name));
                DLOG_TRY_ASSIGN(result, results.find(group_labels(labels, grouping)));
            }
            double& count = results.values(result)[step];
            count = is_absent(count) ? 1 : count + 1;
        }
    }
    return std::move(results).finish();
}

}  // namespace

Result<Rows> aggregate(const Operation& operation) {
    const std::string& name = operation.expr.text;
    const bool ranks = name == "topk" || name == "bottomk";
    const bool takes_histograms =
        name == "sum" || name == "avg" || name == "group" || name.starts_with("count");
    if (!takes_histograms && remove_histograms(operation.operands.back())) {
        operation.context.inform(ranks ? operation.expr : operation.expr.operands.back(),
                                 "ignored histogram in " + name + " aggregation");
    }
    if (ranks) return keep_best(operation);
    return name == "count_values" ? count_values(operation) : reduce(operation);
}

}  // namespace dlog::promql
