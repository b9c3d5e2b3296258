/// Time windows in GROUP BY: `TUMBLE(time, size)`, `HOP(time, slide, size)` and `SESSION(time,
/// gap)`. They are rewritten to plain SQL, in which `window_start` and `window_end` are
/// expressions. Windows are aligned to 1970-01-01 UTC, and their end is exclusive.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

struct Window {
    enum class Kind : std::uint8_t { kTumble, kHop, kSession };

    Kind kind = Kind::kTumble;
    /// In microseconds. Every window that contains time t ends by floor(t, slide) + size. For a
    /// session window, the size is the gap and the slide is 1.
    std::int64_t size_us = 0;
    std::int64_t slide_us = 0;
    ExpressionTree time = nullptr;
    ExpressionTree start = nullptr;
    /// The expression for the window's end. For session windows, it is an aggregate.
    ExpressionTree end = nullptr;
    /// A SELECT of the window's input records, with FROM and WHERE as the user wrote them.
    SelectTree records = nullptr;
};

/// Adds `dlog_micros(time)` and `dlog_window(time, slide_us, shift_us)`, which is
/// floor(time, slide) + shift. A time is a timestamp, a date, or a number of milliseconds since
/// 1970.
void add_window_functions(duckdb::DatabaseInstance& database);

/// A cheap test that returns false for nearly all statements without windows.
bool may_have_windows(std::string_view text);
/// Rewrites each SELECT that groups by a window, and returns the window of the outermost one.
/// Throws on error.
std::optional<Window> expand_windows(duckdb::ClientContext& context,
                                     duckdb::SQLStatement& statement);

/// Returns a constant interval in microseconds. Throws 22023 for months, which have no fixed
/// length.
std::int64_t interval_us(duckdb::ClientContext& context, const duckdb::ParsedExpression& interval);
/// Evaluates an expression without column references. Throws on error.
duckdb::Value constant_value(duckdb::ClientContext& context,
                             const duckdb::ParsedExpression& constant);

}  // namespace dlog::duck
