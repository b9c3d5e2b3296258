#include "streaming/live_retention.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/sqlstate.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using duckdb::SelectNode;

/// Marks that all records have been counted.
constexpr live::RecordCounts::Span kCountedMark = {.from = live::kNoTime, .to = live::kNoTime + 1};

/// Returns the other log of an interval join, if the join compares it with the windows' time.
std::optional<std::size_t> find_joined_log(const LivePlan& plan) {
    const LiveSource* const own = plan.counted ? &plan.sources[*plan.counted] : nullptr;
    if (own == nullptr || !own->pair_time) return std::nullopt;
    if (!plan.record_time->Equals(*expression_of("TRY($1)", {own->pair_time.get()})) &&
        !(own->path.empty() && is_same_value(*plan.window->time, *own->pair_time)))
        return std::nullopt;
    for (std::size_t i = 0; i < plan.sources.size(); ++i)
        if (i != plan.counted && plan.sources[i].pair_reach_us) return i;
    return std::nullopt;
}

std::vector<contract::TopicPtr> uncounted_logs(const LivePlan& plan) {
    std::vector<contract::TopicPtr> logs = plan.keeps_windows() ? decltype(logs)() : plan.inputs;
    const auto joined = find_joined_log(plan);
    for (std::size_t i = 0; i < plan.sources.size(); ++i)
        if (i != plan.counted && i != joined) logs.push_back(plan.sources[i].topic);
    std::erase_if(logs, [](const auto& topic) { return topic->is_keyed(); });
    return logs;
}

[[noreturn]] void reject_dropped_windows(const LivePlan& plan, const contract::Topic& log) {
    const std::string lost = "records have been deleted from " + ddl::quoted(log.name) +
                             ", and the view cannot keep their windows because ";
    if (plan.keeps_windows())
        raise(sqlstate::kObjectNotInPrerequisiteState, lost + "it cannot tell which those are",
              "Take the time of the windows from one log, and join at most one other log, within "
              "an interval of that time. Or raise the retention.ms of the logs.");
    raise(
        sqlstate::kObjectNotInPrerequisiteState, lost + plan.reason,
        "Compute the windows in a materialized view of their own, and the rest in a view over it.");
}

std::string lost_records_message(const LivePlan& plan) {
    const auto joined = find_joined_log(plan);
    return "cannot recompute a window, because records of about its time have been deleted from " +
           ddl::quoted(plan.sources[*plan.counted].topic->name) +
           (joined ? " or " + ddl::quoted(plan.sources[*joined].topic->name) : "");
}

/// Selects the event time of each record of a counted source.
SelectTree record_times(const LivePlan& plan, std::size_t source) {
    const LiveSource& log = plan.sources[source];
    SelectTree records = select_of("SELECT 1", table_of(log));
    records->select_list[0] =
        call_of("dlog_micros", (source == plan.counted ? plan.record_time : log.pair_time)->Copy());
    return records;
}

std::optional<std::int64_t> least_value(LiveSession& session, QueryTree values) {
    const Collected least =
        session.run(select_of("SELECT min(t)", as_table(std::move(values), "r", {"t"})));
    const duckdb::Value value = least->GetRows().GetValue(0, 0);
    return value.IsNull() ? std::nullopt : std::optional(value.GetValue<std::int64_t>());
}

}  // namespace

std::vector<contract::TopicPtr> unchecked_logs(const LivePlan& plan) {
    // A merge needs no old records, and a query that reads the clock is meant to move on.
    if (!plan.has_windows || plan.is_timed ||
        (plan.window && plan.way == LivePlan::Strategy::kMerge))
        return {};
    return uncounted_logs(plan);
}

void WindowRetention::check_stored_windows() const {
    if (!plan_.has_windows || plan_.is_timed || progress_.shape == 0) return;
    if (progress_.shape == live::kLostShape) {
        if (plan_.definition.closes_windows() ||
            (plan_.keeps_windows() && inputs_.has_trimmed_log()))
            raise(sqlstate::kObjectNotInPrerequisiteState,
                  "the view has lost its progress, as after a write to its state table, and cannot "
                  "recompute its windows",
                  kRecreateHint);
        return;
    }
    for (const contract::TopicPtr& input : plan_.inputs)
        if (!input->is_keyed() && inputs_.is_unknown(*input))
            raise(sqlstate::kObjectNotInPrerequisiteState,
                  "its input " + ddl::quoted(input->name) +
                      " is not the topic from which its windows were computed",
                  "UNDROP or restore that topic. Or: " + std::string(kRecreateHint));
    for (const contract::TopicPtr& log : unchecked_logs(plan_))
        if (inputs_.has_lost_start(*log)) reject_dropped_windows(plan_, *log);
}

bool WindowRetention::can_rebuild() const {
    if (!plan_.keeps_windows() || !inputs_.has_trimmed_log() || progress_.shape <= 0) return true;
    for (const contract::TopicPtr& input : plan_.inputs)
        if (!input->is_keyed() && inputs_.is_unknown(*input)) return true;
    return false;
}

bool WindowRetention::must_store_counts() const {
    // Otherwise each window has a row, which was stored with the counts.
    if (!plan_.counted || !(plan_.definition.is_final || plan_.select().having)) return false;
    const auto has_records = [](const live::RecordCounts::Span& span) { return span.count > 0; };
    if (std::ranges::none_of(progress_.counts.spans(), has_records))
        return inputs_.has_backlog(*plan_.counted);
    return std::ranges::any_of(plan_.inputs,
                               [&](const auto& input) { return inputs_.has_lost_start(*input); });
}

void WindowRetention::count_new_records(bool was_running) {
    if (plan_.counted) count(*plan_.counted, was_running);
    if (const auto log = find_joined_log(plan_)) count(*log, was_running);
}

live::RecordCounts& WindowRetention::counts_of(std::size_t source) {
    return source == plan_.counted ? progress_.counts : progress_.joined_counts;
}

void WindowRetention::count(std::size_t source, bool was_running) {
    live::RecordCounts& counts = counts_of(source);
    const bool is_first = counts.spans().empty();
    if (!is_first && !inputs_.has_changed(source)) return;
    const contract::Topic& log = *plan_.sources[source].topic;
    if (is_first && was_running && inputs_.is_trimmed(log)) reject_dropped_windows(plan_, log);
    SelectTree records = record_times(plan_, source);
    if (is_first)
        counts.add(kCountedMark);
    else
        inputs_.keep_new(*records, source);
    const std::int64_t cell = plan_.has_sessions() ? plan_.window->size_us : plan_.window->slide_us;
    const std::string width = std::to_string(cell);
    const Collected cells =
        session_.run(select_of("SELECT t - (t % " + width + " + " + width + ") % " + width +
                                   ", count(*) WHERE t IS NOT NULL GROUP BY 1 ORDER BY 1",
                               as_table(std::move(records), "r", {"t"})));
    const std::int64_t retained = inputs_.offset_count(source);
    for (duckdb::DataChunk& chunk : cells->Chunks()) {
        session_.check_interrupt();
        chunk.Flatten();
        const auto* const starts = duckdb::FlatVector::GetData<std::int64_t>(chunk.data[0]);
        const auto* const sizes = duckdb::FlatVector::GetData<std::int64_t>(chunk.data[1]);
        for (duckdb::idx_t i = 0; i < chunk.size(); ++i)
            counts.add({.from = starts[i], .to = starts[i] + cell, .count = sizes[i]}, retained);
    }
}

std::int64_t WindowRetention::incomplete_before(std::int64_t since) {
    if (!plan_.counted) return live::kNoTime;
    const std::int64_t own = lost_before(*plan_.counted, since);
    const auto joined = find_joined_log(plan_);
    const std::int64_t other = joined ? lost_before(*joined, live::kNoTime) : live::kNoTime;
    if (other == live::kNoTime) return own;
    return std::max(own, other + *plan_.sources[*joined].pair_reach_us);
}

std::int64_t WindowRetention::lost_before(std::size_t source, std::int64_t since) {
    if (!inputs_.may_have_lost(source, since)) return live::kNoTime;
    std::vector<live::RecordCounts::Span> spans;
    std::string counts;
    for (const live::RecordCounts::Span& span : counts_of(source).spans()) {
        if (span.to <= since || span.count == 0) continue;
        spans.push_back(span);
        counts += std::string(counts.empty() ? "SELECT" : ",") +
                  " count(*) FILTER (WHERE t >= " + std::to_string(span.from) + " AND t < " +
                  std::to_string(span.to) + ')';
    }
    if (spans.empty()) return live::kNoTime;
    SelectTree records = record_times(plan_, source);
    if (plan_.clock && plan_.sources[*plan_.clock].time)
        inputs_.keep_since(*records, source, spans.front().from, false);
    const Collected found =
        session_.run(select_of(counts, as_table(std::move(records), "r", {"t"})));
    const duckdb::ColumnDataRowCollection row = found->GetRows();
    // A deleted record from the far future must not make the present windows incomplete.
    const std::int64_t until = std::max(now_ms() * 1000, since + 2 * plan_.window->size_us);
    const std::int64_t reach = source == plan_.counted ? 0 : *plan_.sources[source].pair_reach_us;
    for (std::size_t i = spans.size(); i-- > 0;) {
        if (row.GetValue(i, 0).GetValue<std::int64_t>() >= spans[i].count) continue;
        if (spans[i].from <= until) return spans[i].to;
        incomplete_after_ = std::min(incomplete_after_.value_or(INT64_MAX), spans[i].from - reach);
    }
    return live::kNoTime;
}

void WindowRetention::expect_losses_known() const {
    for (const contract::TopicPtr& log : uncounted_logs(plan_))
        if (inputs_.is_trimmed(*log)) reject_dropped_windows(plan_, *log);
}

void WindowRetention::keep_starting_from(SelectNode& select, std::int64_t time) const {
    if (time == live::kNoTime) return;
    add_condition(select.where_clause, expression_of("dlog_micros($1) >= " + std::to_string(time),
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
    const std::int64_t gap = is_session ? window.size_us : 0;
    select->select_list[0] = expression_of(
        "CASE WHEN dlog_micros($1) < " + std::to_string(before + gap) + " AND dlog_micros($2) > " +
            std::to_string(closed) + " OR dlog_micros($2) > " +
            std::to_string(incomplete_after_.value_or(INT64_MAX) - gap) +
            " THEN error($3) ELSE dlog_micros($4) END",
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

std::optional<std::int64_t> WindowRetention::first_start(const SelectNode& sessions) {
    SelectTree starts = copy_of(sessions);
    starts->select_list.resize(1);
    starts->select_list[0] = call_of("dlog_micros", plan_.window->start->Copy());
    return least_value(session_, std::move(starts));
}

void WindowRetention::expect_complete_sessions(const SelectNode& sessions, std::int64_t since) {
    if (!plan_.counted || !inputs_.may_have_lost(*plan_.counted, since)) return;
    if (const auto start = first_start(sessions)) expect_complete(*start - plan_.window->size_us);
}

void WindowRetention::include_sessions(const SelectNode& sessions) {
    incomplete_after_ = std::min(*incomplete_after_, first_start(sessions).value_or(INT64_MAX));
}

void WindowRetention::expect_complete(std::int64_t since) {
    if (incomplete_before(since) != live::kNoTime) reject_incomplete();
}

void WindowRetention::reject_incomplete() const {
    raise(sqlstate::kObjectNotInPrerequisiteState, lost_records_message(plan_),
          "Only TUMBLE and HOP windows with count, sum, avg, min and max can be longer than the "
          "retention of their input. Raise its retention.ms, and create the view again.");
}

}  // namespace dlog::duck
