/// Windows of time in GROUP BY: `TUMBLE(time, size)`, `HOP(time, slide, size)` and
/// `SESSION(time, gap)`. They become plain SQL, in which `window_start` and `window_end` are
/// expressions. Windows are counted from 1970-01-01 in UTC, and their ends are not in them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "duck/duckdb.h"
#include "duck/sql_trees.h"

namespace dlog::duck {

struct Window {
    enum class Kind : std::uint8_t { kTumble, kHop, kSession };

    Kind kind = Kind::kTumble;
    /// In microseconds. A record at t is in no window that ends after floor(t, slide) + size. So a
    /// session has its gap as its size, and a slide of 1.
    std::int64_t size_us = 0;
    std::int64_t slide_us = 0;
    ExpressionTree time = nullptr;
    ExpressionTree start = nullptr;
    /// An aggregate for sessions.
    ExpressionTree end = nullptr;
    /// FROM and WHERE as the user wrote them.
    SelectTree records = nullptr;
};

/// Adds `dlog_micros(time)` and `dlog_window(time, slide_us, shift_us)`, which is
/// floor(time, slide) + shift. A time is a timestamp, a date, or a number of milliseconds since
/// 1970.
void add_window_functions(duckdb::DatabaseInstance& database);

/// False for nearly all statements, at little cost.
bool may_have_windows(std::string_view text);
/// Rewrites each SELECT of the statement that groups by a window. Returns the window of the
/// outermost one. Throws.
std::optional<Window> expand_windows(duckdb::ClientContext& context,
                                     duckdb::SQLStatement& statement);

/// The microseconds of a constant interval. Throws 22023 for months, which have no fixed length.
std::int64_t interval_us(duckdb::ClientContext& context, const duckdb::ParsedExpression& interval);
/// Evaluates an expression without columns. Throws.
duckdb::Value constant_value(duckdb::ClientContext& context,
                             const duckdb::ParsedExpression& constant);

}  // namespace dlog::duck
