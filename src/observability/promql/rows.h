/// The values of an expression at all steps of a query, and what they cost.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "promql/storage.h"
#include "promql/tree.h"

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

/// One series, with a value or `kAbsent` for each step.
struct Row {
    Labels labels;
    std::vector<double> values;
};
/// An instant vector at all steps. No two rows have the same labels. A scalar is one row that has
/// no labels and all values.
using Rows = std::vector<Row>;

/// Prometheus' annotations: what is odd in a query that has an answer.
struct Notes {
    std::set<std::string> warnings;
    std::set<std::string> infos;
};

/// The state of one evaluation.
class Context {
  public:
    Context(std::string_view query, Storage& storage, std::size_t bytes_max)
        : query_(query), storage_(storage), bytes_max_(bytes_max) {}

    /// Counts memory before it is taken.
    [[nodiscard]] Result<void> hold(std::size_t bytes);
    [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
    [[nodiscard]] std::size_t free_bytes() const { return bytes_max_ - held_bytes_; }
    /// All that was taken since `held_bytes` returned this number is free again.
    void release_to(std::size_t bytes);

    /// Counts values that are looked at, and fails soon after the query was cancelled.
    [[nodiscard]] Result<void> work(std::size_t count) {
        work_ += count + 1;
        return work_ < kWorkBetweenChecks ? Result<void>() : check_cancelled();
    }

    /// A row without values, whose memory is held.
    [[nodiscard]] Result<Row> new_row(Labels labels, std::size_t step_count);

    void warn(const Expr& about, const std::string& text);
    void inform(const Expr& about, const std::string& text);
    /// Warns if the value is no quantile.
    void check_quantile(const Expr& about, double quantile);
    [[nodiscard]] Notes& notes() { return notes_; }

  private:
    static constexpr std::size_t kWorkBetweenChecks = 1 << 14;

    [[nodiscard]] Result<void> check_cancelled();

    const std::string_view query_;
    Storage& storage_;
    const std::size_t bytes_max_;
    std::size_t held_bytes_ = 0;
    std::size_t work_ = 0;
    Notes notes_;
};

[[nodiscard]] std::size_t bytes_of(const Rows& rows);

/// The error of a query that is valid but has no answer.
[[nodiscard]] std::unexpected<contract::Error> execution_error(std::string message);
[[nodiscard]] std::unexpected<contract::Error> same_labels_error();

/// Rows that are found by their labels, in the order in which they were first asked for.
class RowSet {
  public:
    RowSet(Context& context, std::size_t step_count) : context_(context), step_count_(step_count) {}

    /// Returns the index of the row, which has no values if it is new.
    [[nodiscard]] Result<std::size_t> find(const Labels& labels);
    [[nodiscard]] std::vector<double>& values(std::size_t index) { return rows_[index].values; }
    [[nodiscard]] Rows finish() && { return std::move(rows_); }

  private:
    Context& context_;
    const std::size_t step_count_;
    std::unordered_map<std::string, std::size_t> indexes_;
    Rows rows_;
};

void remove_empty_rows(Rows& rows);
/// To be called after labels have changed. Makes one row of those with the same labels, and fails
/// if two of them have a value at the same step.
[[nodiscard]] Result<void> merge_same_labels(Rows& rows);
[[nodiscard]] Result<void> drop_names(Rows& rows);

/// The labels by which a series is grouped or matched.
[[nodiscard]] Labels group_labels(const Labels& labels, const Grouping& grouping);

}  // namespace dlog::promql
