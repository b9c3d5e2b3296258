#include "streaming/live_retention.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/sqlstate.h"
#include "ddl/syntax.h"
#include "duck/errors.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using duckdb::SelectNode;

std::string lost_records_message(const LivePlan& plan) {
    return "cannot recompute a window, because records of it have been deleted from " +
           ddl::quoted(plan.sources[*plan.counted].topic->name);
}

/// Selects the event time of each record of the counted source.
SelectTree record_times(const LivePlan& plan) {
    SelectTree records = select_of("SELECT 1", table_of(plan.sources[*plan.counted]));
    records->select_list[0] = call_of("dlog_micros", plan.record_time->Copy());
    return records;
}

std::optional<std::int64_t> least_value(LiveSession& session, QueryTree values) {
    const Collected least =
        session.run(select_of("SELECT min(t)", as_table(std::move(values), "r", {"t"})));
    const duckdb::Value value = least->GetRows().GetValue(0, 0);
    return value.IsNull() ? std::nullopt : std::optional(value.GetValue<std::int64_t>());
}

}  // namespace

void WindowRetention::count_new_records() {
    if (!plan_.counted || !inputs_.has_changed(*plan_.counted)) return;
    SelectTree records = record_times(plan_);
    // The progress of an earlier release has no counts. The empty span marks that all records
    // have been counted.
    if (progress_.counts.spans().empty())
        progress_.counts.add({.from = live::kNoTime, .to = live::kNoTime + 1});
    else
        inputs_.keep_new(*records, *plan_.counted);
    const Window& window = *plan_.window;
    const std::int64_t cell = plan_.has_sessions() ? window.size_us : window.slide_us;
    const std::string width = std::to_string(cell);
    const Collected cells =
        session_.run(select_of("SELECT t - (t % " + width + " + " + width + ") % " + width +
                                   ", count(*) WHERE t IS NOT NULL GROUP BY 1 ORDER BY 1",
                               as_table(std::move(records), "r", {"t"})));
    for (duckdb::DataChunk& chunk : cells->Chunks()) {
        session_.check_interrupt();
        chunk.Flatten();
        const auto* const starts = duckdb::FlatVector::GetData<std::int64_t>(chunk.data[0]);
        const auto* const counts = duckdb::FlatVector::GetData<std::int64_t>(chunk.data[1]);
        for (duckdb::idx_t i = 0; i < chunk.size(); ++i)
            progress_.counts.add({.from = starts[i], .to = starts[i] + cell, .count = counts[i]});
    }
}

std::int64_t WindowRetention::incomplete_before(std::int64_t since) {
    if (!plan_.counted || !inputs_.may_have_lost(*plan_.counted, since)) return live::kNoTime;
    // A deleted record from the far future must not make the present windows incomplete.
    const std::int64_t until = std::max(now_ms() * 1000, since + 2 * plan_.window->size_us);
    std::vector<live::RecordCounts::Span> spans;
    std::string counts;
    for (const live::RecordCounts::Span& span : progress_.counts.spans()) {
        if (span.to <= since || span.from > until || span.count == 0) continue;
        spans.push_back(span);
        counts += std::string(counts.empty() ? "SELECT" : ",") +
                  " count(*) FILTER (WHERE t >= " + std::to_string(span.from) + " AND t < " +
                  std::to_string(span.to) + ')';
    }
    if (spans.empty()) return live::kNoTime;
    SelectTree records = record_times(plan_);
    if (plan_.clock && plan_.sources[*plan_.clock].time)
        inputs_.keep_since(*records, *plan_.counted, spans.front().from, false);
    const Collected found =
        session_.run(select_of(counts, as_table(std::move(records), "r", {"t"})));
    const duckdb::ColumnDataRowCollection row = found->GetRows();
    for (std::size_t i = spans.size(); i-- > 0;)
        if (row.GetValue(i, 0).GetValue<std::int64_t>() < spans[i].count) return spans[i].to;
    return live::kNoTime;
}

void WindowRetention::keep_complete(SelectNode& select, std::int64_t before) const {
    if (before == live::kNoTime) return;
    if (plan_.has_sessions()) before += plan_.window->size_us;
    add_condition(select.where_clause, expression_of("dlog_micros($1) >= " + std::to_string(before),
                                                     {plan_.window->start.get()}));
}

std::optional<std::int64_t> WindowRetention::check_new_records(std::int64_t before,
                                                               std::int64_t closed) {
    const Window& window = *plan_.window;
    const bool is_session = plan_.has_sessions();
    const SelectTree select = copy_of(is_session ? *window.records : *plan_.keys);
    const duckdb::ConstantExpression message{duckdb::Value(lost_records_message(plan_))};
    select->modifiers.clear();
    select->select_list.resize(1);
    select->select_list[0] = expression_of(
        "CASE WHEN dlog_micros($1) < " +
            std::to_string(before + (is_session ? window.size_us : 0)) + " AND dlog_micros($2) > " +
            std::to_string(closed) + " THEN error($3) ELSE dlog_micros($4) END",
        {(is_session ? window.time : window.start).get(),
         (is_session ? window.time : window.end).get(), &message, window.time.get()});
    std::vector<SelectTree> variants;
    for (std::size_t i = 0; i < plan_.sources.size(); ++i)
        if (plan_.sources[i].is_log() && !plan_.sources[i].outer_condition &&
            inputs_.has_changed(i))
            inputs_.keep_new(*variants.emplace_back(copy_of(*select)), i);
    if (variants.empty()) return std::nullopt;
    return least_value(session_, union_of(std::move(variants)));
}

void WindowRetention::expect_complete_sessions(const SelectNode& sessions, std::int64_t since) {
    if (!plan_.counted || !inputs_.may_have_lost(*plan_.counted, since)) return;
    SelectTree starts = copy_of(sessions);
    starts->select_list.resize(1);
    starts->select_list[0] = call_of("dlog_micros", plan_.window->start->Copy());
    if (const auto start = least_value(session_, std::move(starts)))
        expect_complete(*start - plan_.window->size_us);
}

void WindowRetention::expect_complete(std::int64_t since) {
    if (incomplete_before(since) == live::kNoTime) return;
    raise(sqlstate::kObjectNotInPrerequisiteState, lost_records_message(plan_),
          "Only TUMBLE and HOP windows with count, sum, avg, min and max can be longer than the "
          "retention of their input. Raise its retention.ms, and create the view again.");
}

void reject_dropped_windows(const LivePlan& plan, const std::string& topic) {
    raise(
        sqlstate::kObjectNotInPrerequisiteState,
        "records have been deleted from " + ddl::quoted(topic) +
            ", and the view cannot keep their windows" +
            (plan.reason.empty() ? "" : " because " + plan.reason),
        "Compute the windows in a materialized view of their own, and the rest in a view over it.");
}

}  // namespace dlog::duck
