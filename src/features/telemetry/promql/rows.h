/// The values of an expression at all steps of a query, and their memory accounting.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "telemetry/promql/storage.h"
#include "telemetry/promql/tree.h"

namespace dlog::promql {

/// The times at which an expression is evaluated.
struct Grid {
    std::int64_t start_ms = 0;
    std::int64_t step_ms = 0;
    std::size_t count = 1;

    [[nodiscard]] std::int64_t at(std::size_t step) const {
        return start_ms + static_cast<std::int64_t>(step) * step_ms;
    }
    [[nodiscard]] std::int64_t last_ms() const { return at(count - 1); }
};

/// A float, a native histogram or nothing.
struct Value {
    Value(double given = kAbsent) : number(given) {}
    Value(Histogram given) : histogram(std::make_shared<const Histogram>(std::move(given))) {}
    /// Resolves a value of a series or row whose histograms are `pool`.
    Value(double given, HistogramPool pool) {
        if (is_histogram(given)) {
            histogram = histogram_of(given, pool);
        } else {
            number = given;
        }
    }

    [[nodiscard]] bool exists() const { return histogram != nullptr || !is_absent(number); }

    double number = kAbsent;
    HistogramPtr histogram;
};

/// One series, with a value or `kAbsent` for each step.
struct Row {
    Labels labels;
    std::vector<double> values;
    /// Indexed by step. Empty if the row never had a histogram.
    std::vector<HistogramPtr> histograms = {};

    [[nodiscard]] Value at(std::size_t step) const { return {values[step], histograms}; }
    /// Does not charge memory; see `Context::set`.
    void put(std::size_t step, Value value);
};
/// An instant vector at all steps. Rows have distinct labels. A scalar is one row without labels
/// that has a value at every step.
using Rows = std::vector<Row>;

/// Prometheus' annotations: warnings and informational messages for a successful query.
struct Notes {
    std::set<std::string> warnings;
    std::set<std::string> infos;
};

/// The work of reading a typical histogram, in floats.
inline constexpr std::size_t kHistogramWork = 128;

/// The state of one evaluation.
class Context {
  public:
    Context(std::string_view query, Storage& storage, std::size_t bytes_max)
        : query_(query), storage_(storage), bytes_max_(bytes_max) {}

    /// Charges memory against the query's limit. Call it before allocating.
    [[nodiscard]] Result<void> hold(std::size_t bytes);
    [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
    [[nodiscard]] std::size_t free_bytes() const { return bytes_max_ - held_bytes_; }
    /// Releases all memory charged since `held_bytes` returned `bytes`.
    void release_to(std::size_t bytes);

    /// Counts processed values, and periodically checks whether the query was cancelled.
    [[nodiscard]] Result<void> work(std::size_t count) {
        work_ += count + 1;
        return work_ < kWorkBetweenChecks ? Result<void>() : check_cancelled();
    }

    /// Returns a row with all values absent, and charges its memory.
    [[nodiscard]] Result<Row> new_row(Labels labels, std::size_t step_count);
    /// Stores a value in a row, and charges the memory of a histogram.
    [[nodiscard]] Result<void> set(Row& row, std::size_t step, Value value) {
        if (value.histogram != nullptr || !row.histograms.empty())
            return set_histogram(row, step, std::move(value));
        row.values[step] = value.number;
        return {};
    }

    void warn(const Expr& about, const std::string& text);
    void inform(const Expr& about, const std::string& text);
    /// Adds a warning unless the quantile is between 0 and 1.
    void check_quantile(const Expr& about, double quantile);
    [[nodiscard]] Notes& notes() { return notes_; }

  private:
    static constexpr std::size_t kWorkBetweenChecks = 1 << 14;

    [[nodiscard]] Result<void> check_cancelled();
    [[nodiscard]] Result<void> set_histogram(Row& row, std::size_t step, Value value);

    const std::string_view query_;
    Storage& storage_;
    const std::size_t bytes_max_;
    std::size_t held_bytes_ = 0;
    std::size_t work_ = 0;
    Notes notes_;
};

[[nodiscard]] std::size_t bytes_of(const Rows& rows);

/// Returns the error for a valid query that fails during evaluation.
[[nodiscard]] std::unexpected<contract::Error> execution_error(std::string message);
[[nodiscard]] std::unexpected<contract::Error> same_labels_error();

/// Rows indexed by their labels, in insertion order.
class RowSet {
  public:
    RowSet(Context& context, std::size_t step_count) : context_(context), step_count_(step_count) {}

    /// Returns the index of the row with these labels, adding an empty row if there is none.
    [[nodiscard]] Result<std::size_t> find(const Labels& labels);
    [[nodiscard]] std::vector<double>& values(std::size_t index) { return rows_[index].values; }
    [[nodiscard]] Row& row(std::size_t index) { return rows_[index]; }
    [[nodiscard]] Rows finish() && { return std::move(rows_); }

  private:
    Context& context_;
    const std::size_t step_count_;
    std::unordered_map<std::string, std::size_t> indexes_;
    Rows rows_;
};

void remove_empty_rows(Rows& rows);
/// Makes all histograms absent. Returns true if there were any.
bool remove_histograms(Rows& rows);
/// Merges rows with equal labels; call it after changing labels. Fails if two such rows have a
/// value at the same step.
[[nodiscard]] Result<void> merge_same_labels(Rows& rows);
[[nodiscard]] Result<void> drop_names(Rows& rows);

/// The labels by which a series is grouped or matched.
[[nodiscard]] Labels group_labels(const Labels& labels, const Grouping& grouping);

}  // namespace dlog::promql
