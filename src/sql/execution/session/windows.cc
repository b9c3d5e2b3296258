#include "session/windows.h"

#include <algorithm>
#include <utility>

#include <duckdb/parser/expression/columnref_expression.hpp>
#include <duckdb/parser/expression/function_expression.hpp>
#include <duckdb/parser/parsed_data/create_scalar_function_info.hpp>
#include <duckdb/parser/parsed_expression_iterator.hpp>
#include <duckdb/planner/binder.hpp>
#include <duckdb/planner/expression_binder/constant_binder.hpp>

#include "base/ascii.h"
#include "base/joined.h"
#include "base/sql_words.h"
#include "base/sqlstate.h"
#include "duck/errors.h"
#include "duck/statement_walk.h"
#include "pgcatalog/engine/session_catalog.h"
#include "session/group_by.h"
#include "tables/authors.h"
#include "tables/table_expressions.h"

namespace dlog::duck {
namespace {

using duckdb::ClientContext;
using duckdb::LogicalType;
using duckdb::LogicalTypeId;
using duckdb::ParsedExpression;
using duckdb::SelectNode;

/// About 70,000 years. Sums of such times and intervals do not overflow.
constexpr std::int64_t kTimeMaxUs = std::int64_t{1} << 61;
constexpr std::int64_t kIntervalMaxUs = std::int64_t{1} << 56;
/// The maximum number of hopping windows that can contain one record.
constexpr std::int64_t kHopsMax = 1000;

// ---- The functions

duckdb::unique_ptr<duckdb::FunctionData> bind_time(
    ClientContext& /*context*/, duckdb::ScalarFunction& function,
    duckdb::vector<duckdb::unique_ptr<duckdb::Expression>>& arguments) {
    const LogicalType& given = arguments.at(0)->return_type;
    LogicalType& taken = function.arguments.at(0);
    if (given.IsIntegral()) {
        taken = LogicalType::BIGINT;
    } else if (given.id() == LogicalTypeId::TIMESTAMP_TZ) {
        taken = given;
    } else if (given.id() == LogicalTypeId::DATE || given.ToString().starts_with("TIMESTAMP")) {
        taken = LogicalType::TIMESTAMP;
    } else {
        raise(sqlstate::kDatatypeMismatch,
              "the time of a window cannot be of type " + given.ToString(),
              "Cast it to TIMESTAMPTZ, or pass milliseconds since 1970 as an integer.");
    }
    if (function.arguments.size() > 1 && taken == LogicalType::TIMESTAMP)
        function.SetReturnType(taken);
    return nullptr;
}

/// Calls `write` with each time in microseconds. Infinite and out-of-range times produce NULL.
template <class Write>
void for_times(duckdb::DataChunk& input, duckdb::Vector& result, const Write& write) {
    const std::int64_t unit = input.data[0].GetType() == LogicalType::BIGINT ? 1000 : 1;
    const std::int64_t most = kTimeMaxUs / unit;
    duckdb::UnifiedVectorFormat times;
    input.data[0].ToUnifiedFormat(input.size(), times);
    const auto* const from = reinterpret_cast<const std::int64_t*>(times.data);
    auto* const to = reinterpret_cast<std::int64_t*>(duckdb::FlatVector::GetData(result));
    for (duckdb::idx_t row = 0; row < input.size(); ++row) {
        const duckdb::idx_t cell = times.sel->get_index(row);
        if (times.validity.RowIsValid(cell) && from[cell] > -most && from[cell] < most)
            to[row] = write(from[cell] * unit, row);
        else
            duckdb::FlatVector::SetNull(result, row, true);
    }
    if (input.AllConstant()) result.SetVectorType(duckdb::VectorType::CONSTANT_VECTOR);
}

void write_micros(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/,
                  duckdb::Vector& result) {
    for_times(input, result, [](std::int64_t time, duckdb::idx_t /*row*/) { return time; });
}

void write_bounds(duckdb::DataChunk& input, duckdb::ExpressionState& /*state*/,
                  duckdb::Vector& result) {
    duckdb::UnifiedVectorFormat slides;
    duckdb::UnifiedVectorFormat shifts;
    input.data[1].ToUnifiedFormat(input.size(), slides);
    input.data[2].ToUnifiedFormat(input.size(), shifts);
    // Clamp the arguments, because users can call this function with any numbers.
    const auto at = [](const duckdb::UnifiedVectorFormat& cells, duckdb::idx_t row,
                       std::int64_t least) {
        const duckdb::idx_t cell = cells.sel->get_index(row);
        if (!cells.validity.RowIsValid(cell)) return least;
        const auto number = duckdb::UnifiedVectorFormat::GetData<std::int64_t>(cells)[cell];
        return std::clamp(number, least, kIntervalMaxUs);
    };
    for_times(input, result, [&](std::int64_t time, duckdb::idx_t row) {
        const std::int64_t slide = at(slides, row, 1);
        const std::int64_t rest = time % slide;
        return time - (rest < 0 ? rest + slide : rest) + at(shifts, row, -kIntervalMaxUs);
    });
}

// ---- Rewriting

std::optional<Window::Kind> window_kind_of(const ParsedExpression& expression) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::FUNCTION) return std::nullopt;
    const std::string name =
        lower_ascii(expression.Cast<duckdb::FunctionExpression>().function_name);
    if (name == "tumble") return Window::Kind::kTumble;
    if (name == "hop") return Window::Kind::kHop;
    return name == "session" ? std::optional(Window::Kind::kSession) : std::nullopt;
}

bool is_column_named(const ParsedExpression& expression, std::string_view name) {
    if (expression.GetExpressionClass() != duckdb::ExpressionClass::COLUMN_REF) return false;
    const auto& column = expression.Cast<duckdb::ColumnRefExpression>();
    return !column.IsQualified() && equal_ignoring_case(column.GetColumnName(), name);
}

Window read_window(ClientContext& context, const ParsedExpression& call) {
    Window window{.kind = window_kind_of(call).value()};
    const auto& arguments = call.Cast<duckdb::FunctionExpression>().children;
    if (arguments.size() != (window.kind == Window::Kind::kHop ? 3 : 2))
        raise(sqlstate::kUndefinedFunction,
              "a window must be TUMBLE(time, size), HOP(time, slide, size) or SESSION(time, gap)",
              "For example: GROUP BY TUMBLE(timestamp, INTERVAL '1' MINUTE)");
    window.time = copy_of(*arguments[0]);
    window.size_us = interval_us(context, *arguments.back());
    window.slide_us =
        window.kind == Window::Kind::kSession ? 1 : interval_us(context, *arguments[1]);
    if (window.size_us <= 0 || window.slide_us <= 0)
        raise(sqlstate::kInvalidParameterValue, "window intervals must be greater than 0");
    if (window.slide_us > window.size_us)
        raise(sqlstate::kInvalidParameterValue,
              "the slide of a HOP window must not exceed its size",
              "The slide comes first: HOP(time, slide, size).");
    if (window.kind == Window::Kind::kHop && window.size_us / window.slide_us > kHopsMax)
        raise(sqlstate::kInvalidParameterValue,
              "each record would belong to more than 1000 windows",
              "HOP(time, slide, size) needs a longer slide, or a smaller size.");
    return window;
}

/// Joins each record with the numbers of the windows that may contain it.
void expand_hops(SelectNode& select, Window& window) {
    const std::string slide = std::to_string(window.slide_us);
    const std::string size = std::to_string(window.size_us);
    std::string shift = "0";
    if (window.kind == Window::Kind::kHop) {
        const std::int64_t count = (window.size_us + window.slide_us - 1) / window.slide_us;
        auto hops =
            select_of("SELECT 1 FROM range(" + std::to_string(count) + R"() AS "$hop"("$hop"))");
        add_join(select, std::move(hops->from_table), duckdb::JoinRefType::CROSS,
                 duckdb::JoinType::INNER, nullptr);
        shift = R"(-"$hop" * )" + slide;
    }
    const auto* const time = window.time.get();
    window.start = expression_of("dlog_window($1, " + slide + ", " + shift + ')', {time});
    window.end = expression_of("dlog_window($1, 1, " + size + ')', {window.start.get()});
    if (window.size_us % window.slide_us != 0)
        add_condition(select.where_clause,
                      expression_of("dlog_micros($1) > dlog_micros($2)", {window.end.get(), time}));
}

/// Joins each record with the latest session start in its group at or before its time.
void expand_sessions(SelectNode& select, Window& window, const ExpressionTrees& groups) {
    const std::string gap = std::to_string(window.size_us);
    const ExpressionTree time = expression_of("dlog_window($1, 1, 0)", {window.time.get()});
    SelectTree records = select_of("SELECT DISTINCT 1", select.from_table->Copy());
    records->where_clause = select.where_clause->Copy();
    records->select_list.clear();
    for (const ExpressionTree& group : groups) records->select_list.push_back(copy_of(*group));
    records->select_list.push_back(time->Copy());
    duckdb::vector<std::string> names = numbered_names("k", groups.size());
    const std::string partition = names.empty() ? "" : "PARTITION BY " + joined(names);
    names.emplace_back("t");
    const std::string over = " OVER (" + partition + " ORDER BY t)";
    SelectTree marked = select_of("SELECT *, coalesce(dlog_micros(t) - lag(dlog_micros(t))" + over +
                                      " >= " + gap + ", true) AS is_start",
                                  as_table(std::move(records), "r", names));
    SelectTree starts =
        select_of("SELECT " + joined(names) + ", max(CASE WHEN is_start THEN t END)" + over,
                  as_table(std::move(marked), "m"));
    names = numbered_names("$session", names.size() + 1);
    window.start = column_named("$session", names.back());
    window.end = expression_of("dlog_window(max($1), 1, " + gap + ')', {time.get()});
    // Use an equi-join: a range join would compare each record with every session of its group.
    ExpressionTree condition = expression_of(
        "$1 = $2", {time.get(), column_named("$session", names[groups.size()]).get()});
    for (std::size_t i = 0; i < groups.size(); ++i)
        add_condition(condition,
                      expression_of("$1 IS NOT DISTINCT FROM $2",
                                    {groups[i].get(), column_named("$session", names[i]).get()}));
    add_join(select, as_table(std::move(starts), "$session", names), duckdb::JoinRefType::REGULAR,
             duckdb::JoinType::INNER, std::move(condition));
}

void name_bounds(SelectNode& select, const Window& window, const ParsedExpression& call) {
    const auto replace = [&](ExpressionTree& expression) {
        replace_parts(expression, [&](const ParsedExpression& part) -> ExpressionTree {
            if (is_column_named(part, "window_start") || part.Equals(call))
                return window.start->Copy();
            return is_column_named(part, "window_end") ? window.end->Copy() : nullptr;
        });
    };
    for (ExpressionTree& output : select.select_list) {
        if (!output->HasAlias() && is_column_named(*output, "window_end"))
            output->SetAlias("window_end");
        if (!output->HasAlias() &&
            (is_column_named(*output, "window_start") || output->Equals(call)))
            output->SetAlias("window_start");
        replace(output);
    }
    replace(select.having);
    replace(select.qualify);
    duckdb::ParsedExpressionIterator::EnumerateQueryNodeModifiers(select, replace);
}

std::optional<Window> expand_window(ClientContext& context, SelectNode& select) {
    const auto is_window = [](const ExpressionTree& each) {
        return window_kind_of(*each).has_value();
    };
    if (std::ranges::none_of(select.groups.group_expressions, is_window) &&
        std::ranges::none_of(select.select_list, is_window))
        return std::nullopt;
    ExpressionTrees& all = select.groups.group_expressions;
    if (!expand_groups(context, select) || std::ranges::count_if(all, is_window) != 1)
        reject("a window must appear exactly once in a plain GROUP BY",
               "For example: SELECT window_start, count(*) FROM events GROUP BY "
               "TUMBLE(timestamp, INTERVAL '1' MINUTE)");
    ExpressionTree call;
    ExpressionTrees groups;
    for (ExpressionTree& group : all) {
        if (is_window(group))
            call = std::move(group);
        else if (!is_column_named(*group, "window_start") && !is_column_named(*group, "window_end"))
            groups.push_back(std::move(group));
    }
    Window window = read_window(context, *call);
    window.records = select_of("SELECT 1", select.from_table->Copy());
    if (select.where_clause) window.records->where_clause = select.where_clause->Copy();
    add_condition(select.where_clause,
                  expression_of("dlog_micros($1) IS NOT NULL", {window.time.get()}));
    if (window.kind == Window::Kind::kSession)
        expand_sessions(select, window, groups);
    else
        expand_hops(select, window);
    groups.push_back(window.start->Copy());
    set_groups(select, std::move(groups));
    name_bounds(select, window, *call);
    return window;
}

/// A session window repeats its FROM and WHERE clauses, so each nested one doubles the statement.
void check_session_copies(SelectNode& select) {
    constexpr std::size_t kSessionsMax = 64;
    std::size_t count = 0;
    StatementWalk walk;
    walk.at_table = [&](const TableTree& table) {
        if (table->alias == "$session" && ++count > kSessionsMax)
            raise(sqlstate::kStatementTooComplex, "session windows are nested too deeply");
    };
    walk.visit(*statement_of(select.Copy()));
}

}  // namespace

void add_window_functions(duckdb::DatabaseInstance& database) {
    const duckdb::ScalarFunction micros("dlog_micros", {LogicalType::ANY}, LogicalType::BIGINT,
                                        write_micros, bind_time);
    const duckdb::ScalarFunction bounds(
        "dlog_window", {LogicalType::ANY, LogicalType::BIGINT, LogicalType::BIGINT},
        LogicalType::TIMESTAMP_TZ, write_bounds, bind_time);
    duckdb::Connection connection(database);
    auto& context = *connection.context;
    context.RunFunctionInTransaction([&] {
        for (const duckdb::ScalarFunction& function : {micros, bounds}) {
            duckdb::CreateScalarFunctionInfo info(function);
            info.internal = true;
            duckdb::Catalog::GetSystemCatalog(context).CreateFunction(context, info);
        }
    });
}

bool may_have_windows(std::string_view text) {
    return mentions_any(text, {"tumble", "hop", "session"});
}

std::optional<Window> expand_windows(ClientContext& context, duckdb::SQLStatement& statement) {
    const duckdb::QueryNode* const outermost =
        statement.type == duckdb::StatementType::SELECT_STATEMENT
            ? statement.Cast<duckdb::SelectStatement>().node.get()
            : nullptr;
    std::optional<Window> found;
    StatementWalk walk;
    walk.at_select = [&](SelectNode& select) {
        std::optional<Window> window = expand_window(context, select);
        if (window && window->kind == Window::Kind::kSession) check_session_copies(select);
        if (&select == outermost) found = std::move(window);
    };
    walk.visit(statement);
    return found;
}

duckdb::Value constant_value(ClientContext& context, const ParsedExpression& constant) {
    duckdb::Value value;
    in_transaction(context, [&] {
        const auto binder = duckdb::Binder::CreateBinder(context);
        // The window may be part of a view, whose binder is not this one's parent.
        forbid_side_effects(*binder, "an interval");
        forbid_privileges(*binder, "an interval");
        ExpressionTree copy = constant.Copy();
        const auto bound = duckdb::ConstantBinder(*binder, context, "an interval").Bind(copy);
        if (bound->HasParameter() || !bound->IsFoldable())
            reject("a window interval must be a constant");
        value = duckdb::ExpressionExecutor::EvaluateScalar(context, *bound);
    });
    return value;
}

std::int64_t interval_us(ClientContext& context, const ParsedExpression& interval) {
    if (interval.HasParameter()) reject("the interval of a window cannot be a parameter");
    if (constant_value(context, interval).type().IsNumeric())
        raise(sqlstate::kDatatypeMismatch, "a window interval cannot be a number",
              "Write INTERVAL '60' SECOND.");
    const duckdb::Value value =
        constant_value(context, *expression_of("$1::INTERVAL", {&interval}));
    if (value.IsNull()) raise(sqlstate::kNullValueNotAllowed, "the interval of a window is NULL");
    const auto length = value.GetValue<duckdb::interval_t>();
    constexpr std::int64_t kDayUs = duckdb::Interval::MICROS_PER_DAY;
    const auto is_within = [](std::int64_t number, std::int64_t most) {
        return number > -most && number < most;
    };
    if (length.months != 0 || !is_within(length.days, kIntervalMaxUs / 2 / kDayUs) ||
        !is_within(length.micros, kIntervalMaxUs / 2))
        raise(sqlstate::kInvalidParameterValue, "a window cannot be " + value.ToString() + " long",
              "Months and years have no fixed length. GROUP BY date_trunc('month', time) "
              "groups by the calendar.");
    return length.days * kDayUs + length.micros;
}

}  // namespace dlog::duck
