#include "streaming/live_refresh.h"

#include <algorithm>
#include <chrono>
#include <unordered_map>
#include <utility>

#include "base/assert.h"
#include "contract/node.h"
#include "duck/errors.h"
#include "duck/types/json_fields.h"
#include "streaming/declared_key.h"
#include "streaming/live_retention.h"
#include "streaming/live_state.h"
#include "streaming/row_writer.h"
#include "tables/misfit_counts.h"
#include "tables/scan_plan.h"

namespace dlog::duck {
namespace {

using duckdb::DataChunk;
using duckdb::SelectNode;

/// If the changes affect more keys than this, the whole query runs, since the keys are held in
/// memory.
constexpr duckdb::idx_t kReachedMax = 500'000;
/// A merge holds the stored rows of this many chunks of groups in memory at a time.
constexpr duckdb::idx_t kMergedChunksMax = 256;
/// The minimum pause between refreshes, which batches records that arrive one by one.
constexpr std::int64_t kRestMinMs = 30;
constexpr std::int64_t kWholeRestMinMs = 1000;

class Refresh {
  public:
    Refresh(LiveSession& session, const LivePlan& plan, InputCuts cuts, live::Progress& progress,
            LiveStore& store)
        : session_(session),
          plan_(plan),
          progress_(progress),
          store_(store),
          inputs_(session, plan, std::move(cuts), progress),
          retention_(session, plan, inputs_, progress),
          writer_(session, plan, store),
          encoder_(plan),
          was_closed_(progress.closed) {}

    void run(const RefreshOptions& options, Refreshed& refreshed) {
        is_stored_ = options.is_stored;
        if (is_stored_) retention_.check_stored_windows();
        const bool may_recompute = !options.only_appends && !plan_.definition.is_final;
        const bool is_whole = may_recompute && retention_.can_rebuild() && is_outdated();
        // A merge of logs cannot tell which windows are complete, so it keeps them all.
        const bool recomputes = may_recompute && is_outdated() &&
                                (plan_.way != LivePlan::Strategy::kMerge || plan_.subtracts());
        refreshed.must_store = retention_.must_store_counts();
        const bool was_running = !is_whole && progress_.shape > 0;
        if (is_whole) inputs_.restart_empty();
        // A part of a backlog is no snapshot, so a result with a state takes all of it.
        inputs_.pin(options.only_appends && !options.skips_records ? options.records_max
                                                                   : INT64_MAX);
        progress_.shape = plan_.shape;
        refreshed.is_behind = inputs_.is_behind();
        refreshed.watched = inputs_.watched();
        const std::int64_t now_us = now_ms() * 1000;
        inputs_.read_times(now_us);
        retention_.count_new_records(was_running);
        if (plan_.definition.closes_windows()) refreshed.due_at_us = close_windows(now_us);
        refreshed.is_timed = plan_.is_timed || (plan_.definition.closes_windows() &&
                                                inputs_.has_active_partition(now_us));
        refreshed.has_worked =
            is_whole || recomputes || plan_.is_timed || inputs_.has_changed() || has_closed_some();
        if (!refreshed.has_worked || options.skips_records) return;
        if (plan_.definition.closes_windows() && !is_whole) set_late_aside();
        if (plan_.definition.is_final)
            write_closed();
        else if (is_whole || recomputes || plan_.way == LivePlan::Strategy::kWhole ||
                 !write_changes())
            write_whole(is_whole);
        // The refresh may read a record several times, so an exact count takes a query of its own.
        if (is_stored_ && MisfitCounts::of(session_.context()).take_has_found())
            progress_.misfits += inputs_.count_new_misfits();
    }

  private:
    /// Whether the stored rows differ from the result by more than the inputs' new records.
    bool is_outdated() const {
        const auto has_lost_start = [&](const auto& input) {
            return inputs_.has_lost_start(*input);
        };
        return progress_.shape != plan_.shape || inputs_.have_lost_end() ||
               (!plan_.keeps_windows() && std::ranges::any_of(plan_.inputs, has_lost_start));
    }

    /// Refreshes incrementally. Returns false, with the store unchanged, if the whole query must
    /// run.
    bool write_changes() {
        // Only the whole query can skip a ranked row that is too large, or a row that fails after
        // the right side of an outer join has changed: while that was empty, the row passed.
        const bool has_failed = session_.checks_results();
        for (std::size_t i = 0; i < plan_.sources.size() && !plan_.is_continuous(); ++i) {
            if (!plan_.sources[i].outer_condition || !inputs_.has_changed(i)) continue;
            if (has_failed) return false;
            session_.stop_skipping();
        }
        if (plan_.ranking) return !has_failed && write_ranks();
        bool only_grows = true;
        bool may_merge = plan_.merge.has_value();
        for (std::size_t i = 0; i < plan_.sources.size(); ++i) {
            const LiveSource& source = plan_.sources[i];
            if (!inputs_.has_changed(i)) continue;
            only_grows &= source.is_log() ? !source.outer_condition : plan_.is_continuous();
            may_merge &= !source.outer_condition && (source.is_log() || plan_.subtracts());
        }
        if (only_grows && !plan_.is_grouped && !plan_.may_repeat_keys) {
            for (SelectTree& variant : inputs_.added(plan_.select()))
                writer_.add(*session_.run(std::move(variant)));
        } else if (may_merge) {
            if (!inputs_.read_changed_rows()) return false;
            merge();
        } else if (only_grows && plan_.has_sessions()) {
            write_sessions();
        } else {
            if (plan_.has_sessions() || !plan_.keys || !inputs_.read_changed_rows()) return false;
            return plan_.is_grouped ? write_groups(only_grows) : write_rows();
        }
        return true;
    }

    // ---- The three strategies

    void write_whole(bool is_rebuild) {
        QueryTree query = plan_.rows->Copy();
        if (!plan_.keeps_windows()) return writer_.replace_all(*session_.run(std::move(query)));
        keep_open(query->Cast<SelectNode>());
        std::int64_t first_start = live::kNoTime;
        // A rebuild has counted only the remaining records, so it would find none missing.
        if (!is_rebuild) {
            if (is_stored_) retention_.expect_losses_known();
            first_start = keep_complete(query->Cast<SelectNode>(), was_closed_);
        }
        writer_.replace_all(*session_.run(std::move(query)), [&](std::string_view key) {
            const std::int64_t start = window_start_in(key, plan_);
            const std::int64_t end = start + plan_.window->size_us;
            return start >= first_start && end > was_closed_ &&
                   end <= retention_.incomplete_after().value_or(end);
        });
    }

    /// Step 5 for a plan with a `ranking`.
    bool write_ranks() {
        if (!inputs_.read_changed_rows()) return false;
        const auto reranked = rerank(session_, plan_, inputs_, store_, kReachedMax);
        if (reranked) writer_.exchange(*reranked->rows, reranked->stored.get());
        return reranked.has_value();
    }

    void merge() {
        const MergePlan& plan = *plan_.merge;
        const SelectTree open = copy_of(*plan.partials);
        keep_open(*open);
        SelectTree updated;
        SelectTree negated;
        if (plan.negated) {
            updated = copy_of(*open);
            negated = copy_of(*plan.negated);
            keep_open(*negated);
            retention_.keep_starting_from(*updated, progress_.frozen);
            retention_.keep_starting_from(*negated, progress_.frozen);
        }
        std::vector<SelectTree> variants = inputs_.added(*open, updated.get(), negated.get());
        const bool is_one = variants.size() == 1;
        QueryTree query = union_of(std::move(variants));
        if (!is_one) {
            duckdb::vector<std::string> names = plan.merged_names;
            names.resize(names.size() - plan.state_names.size());
            SelectTree regrouped = copy_of(*plan.regrouped);
            regrouped->from_table = as_table(std::move(query), "$merged", std::move(names));
            query = std::move(regrouped);
        }
        const Collected partials = session_.run(std::move(query));
        for (duckdb::idx_t first = 0; first < partials->ChunkCount(); first += kMergedChunksMax)
            merge_batch(*partials, first);
    }

    void merge_batch(duckdb::ColumnDataCollection& partials, duckdb::idx_t first_chunk) {
        const MergePlan& plan = *plan_.merge;
        std::unordered_map<std::string, std::string> old;
        const Collected both = with_old_states(partials, first_chunk, old);
        SelectTree merged = copy_of(*plan.merged);
        merged->from_table = as_table(*both, "$merged", plan.merged_names);
        const Collected rows = session_.run(std::move(merged));
        for (DataChunk& chunk : rows->Chunks()) {
            std::vector<contract::NewRecord> records = encoder_.encode(session_.context(), chunk);
            if (plan.negated) remove_empty(chunk, records, old);
            drop_unchanged(records, old);
            store_.put(std::move(records));
        }
    }

    /// Deletes the groups that have lost their last row, and removes them from `records`.
    void remove_empty(DataChunk& rows, std::vector<contract::NewRecord>& records,
                      const std::unordered_map<std::string, std::string>& old) {
        duckdb::Vector& is_empty = rows.data.back();
        is_empty.Flatten(rows.size());
        std::vector<RowImage> gone;
        for (duckdb::idx_t row = 0; row < rows.size(); ++row) {
            if (!duckdb::FlatVector::GetData<bool>(is_empty)[row]) continue;
            records[row].value.reset();
            if (const auto found = old.find(*records[row].key); found != old.end())
                gone.push_back({.key = found->first, .value = found->second});
        }
        std::erase_if(records, [](const contract::NewRecord& record) { return !record.value; });
        store_.remove(std::move(gone));
    }

    /// Appends to each row of a batch the stored states for its key. `old` receives the stored
    /// records.
    Collected with_old_states(duckdb::ColumnDataCollection& partials, duckdb::idx_t first_chunk,
                              std::unordered_map<std::string, std::string>& old) {
        const MergePlan& plan = *plan_.merge;
        auto types = partials.Types();
        types.insert(types.end(), plan.state_types.begin(), plan.state_types.end());
        auto both = duckdb::make_uniq<duckdb::ColumnDataCollection>(session_.context(), types);
        JsonFields reader(session_.context());
        DataChunk chunk;
        partials.InitializeScanChunk(chunk);
        const duckdb::idx_t end = std::min(first_chunk + kMergedChunksMax, partials.ChunkCount());
        for (duckdb::idx_t number = first_chunk; number < end; ++number) {
            chunk.Reset();
            partials.FetchChunk(number, chunk);
            DataChunk rows;
            rows.Initialize(duckdb::Allocator::DefaultAllocator(), types, chunk.size());
            for (duckdb::idx_t i = 0; i < chunk.ColumnCount(); ++i)
                rows.data[i].Reference(chunk.data[i]);
            std::vector<JsonFields::Target> states;
            for (std::size_t i = 0; i < plan.state_names.size(); ++i)
                states.push_back({plan.state_names[i], plan.state_types[i],
                                  &rows.data[chunk.ColumnCount() + i]});
            const std::vector<std::string> keys = keys_in(chunk, 0, plan_);
            for (RowImage& row : store_.find(keys))
                old.emplace(std::move(row.key), std::move(row.value));
            for (std::size_t row = 0; row < keys.size(); ++row) {
                const auto found = old.find(keys[row]);
                reader.read(found == old.end() ? std::string_view("{}") : found->second, states,
                            row, nullptr);
            }
            rows.SetCardinality(chunk.size());
            both->Append(rows);
        }
        return both;
    }

    /// Refreshes an ungrouped query, for which only the affected rows need to be recomputed.
    bool write_rows() {
        const Collected rows = session_.run(union_of(inputs_.reached(plan_.select(), false)));
        std::vector<SelectTree> variants =
            inputs_.reached(plan_.may_repeat_keys ? plan_.select() : *plan_.keys, true);
        const Collected old =
            variants.empty() ? nullptr : session_.run(union_of(std::move(variants)));
        if (rows->Count() + (old ? old->Count() : 0) > kReachedMax) return false;
        if (plan_.may_repeat_keys && !keeps_keys_unique(session_, plan_, store_, *rows, old.get()))
            return false;
        writer_.exchange(*rows, old.get(), plan_.may_repeat_keys ? plan_.names.size() : 0);
        return true;
    }

    /// Recomputes the affected groups. Any superset of them gives the correct result.
    bool write_groups(bool only_grows) {
        const SelectTree open = copy_of(*plan_.keys);
        keep_open(*open);
        const auto oldest =
            only_grows && plan_.clock ? inputs_.oldest_new(*plan_.clock) : std::nullopt;
        keep_complete(*open, std::max(oldest.value_or(live::kNoTime), was_closed_));
        std::vector<SelectTree> variants = inputs_.reached(*open, false);
        std::ranges::move(inputs_.reached(*open, true), back_inserter(variants));
        const Collected touched = session_.run(union_of(std::move(variants)));
        if (touched->Count() > kReachedMax) return false;
        if (touched->Count() == 0) return true;
        SelectTree select = copy_of(plan_.select());
        const auto names = numbered_names("$touched", plan_.key_count);
        ExpressionTree is_touched;
        for (std::size_t i = 0; i < names.size(); ++i)
            add_condition(is_touched, expression_of("$1 IS NOT DISTINCT FROM $2",
                                                    {plan_.keys->select_list[i].get(),
                                                     column_named("$touched", names[i]).get()}));
        add_join(*select, as_table(*touched, "$touched", names), duckdb::JoinRefType::REGULAR,
                 duckdb::JoinType::SEMI, std::move(is_touched));
        if (oldest)
            inputs_.keep_since(*select, *plan_.clock,
                               std::max(*oldest, was_closed_) - plan_.window->size_us, false);
        writer_.exchange(*session_.run(std::move(select)), touched.get());
        return true;
    }

    // ---- Windows

    /// Restricts the SELECT to windows that end after `time` if `is_after`, else at or before it.
    void keep_ending(SelectNode& select, bool is_after, std::int64_t time) const {
        if (time == live::kNoTime) return;
        add_condition(plan_.has_sessions() ? select.having : select.where_clause,
                      expression_of(std::string("dlog_micros($1) ") + (is_after ? "> " : "<= ") +
                                        std::to_string(time),
                                    {plan_.window->end.get()}));
    }

    void keep_open(SelectNode& select) const { keep_ending(select, true, was_closed_); }

    /// Restricts a SELECT of windows that end after `time` to those that have all their records.
    /// Returns the time from which these start.
    std::int64_t keep_complete(SelectNode& select, std::int64_t time) {
        if (!plan_.counted) return live::kNoTime;
        std::int64_t before = retention_.incomplete_before(time - plan_.window->size_us);
        const std::optional<std::int64_t> after = retention_.incomplete_after();
        if (before == live::kNoTime && !after) return before;
        // The key of a session does not have its end, and `Progress::frozen` covers only the past.
        if (after && (plan_.has_sessions() || plan_.subtracts())) retention_.reject_incomplete();
        retention_.check_new_records(before, was_closed_);
        keep_ending(select, false, after.value_or(live::kNoTime));
        if (plan_.has_sessions()) before += plan_.window->size_us;
        retention_.keep_starting_from(select, before);
        if (plan_.subtracts()) progress_.frozen = std::max(progress_.frozen, before);
        return before;
    }

    /// Returns the time at which the idle timeout will close further windows.
    std::optional<std::int64_t> close_windows(std::int64_t now_us) {
        DLOG_ASSERT(plan_.window && plan_.clock);
        const std::int64_t watermark = inputs_.advance_watermark(now_us);
        if (watermark != live::kNoTime)
            progress_.closed = std::max(progress_.closed, watermark - plan_.within_us);
        const auto timeout = inputs_.idle_timeout();
        return timeout ? timeout->due_at(progress_.closed) : std::nullopt;
    }

    /// Whether any window has closed since the previous refresh.
    bool has_closed_some() const {
        return plan_.definition.is_final && plan_.has_window_end_in(was_closed_, progress_.closed);
    }

    void set_late_aside() {
        const std::size_t clock = *plan_.clock;
        const auto oldest = inputs_.oldest_new(clock);
        if (!oldest || *oldest >= was_closed_) return;
        const Window& window = *plan_.window;
        SelectTree late = select_of("SELECT DISTINCT 1", window.records->from_table->Copy());
        late->select_list.clear();
        for (const char* const column : {"_partition", "_offset", "_timestamp"})
            late->select_list.push_back(column_of_source(plan_.sources[clock], column));
        if (window.records->where_clause) late->where_clause = window.records->where_clause->Copy();
        add_condition(late->where_clause, expression_of("dlog_micros(dlog_window($1, " +
                                                            std::to_string(window.slide_us) + ", " +
                                                            std::to_string(window.size_us) +
                                                            ")) <= " + std::to_string(was_closed_),
                                                        {window.time.get()}));
        inputs_.keep_new(*late, clock);
        const Collected records = session_.run(std::move(late));
        progress_.late += static_cast<std::int64_t>(records->Count());
        RowEncoder encoder(late_fields());
        for (DataChunk& chunk : records->Chunks())
            store_.set_aside(encoder.encode(session_.context(), chunk));
    }

    /// Returns a start time from which the records fully cover all session windows that end after
    /// `time`.
    std::int64_t start_of_sessions(std::int64_t time) {
        const std::int64_t gap = plan_.window->size_us;
        for (std::int64_t back = 4 * gap; time > live::kNoTime && back < -live::kNoTime / 8;
             back *= 4) {
            SelectTree sessions = copy_of(plan_.select());
            if (!inputs_.keep_since(*sessions, *plan_.clock, time - back, false)) break;
            sessions->having.reset();
            keep_ending(*sessions, true, time);
            sessions->select_list.clear();
            sessions->select_list.push_back(
                expression_of("dlog_micros($1)", {plan_.window->start.get()}));
            // A session that starts within one gap of the cutoff may have earlier records.
            const Collected cut = session_.run(
                select_of("SELECT 1 WHERE t < " + std::to_string(time - back + gap) + " LIMIT 1",
                          as_table(std::move(sessions), "s", {"t"})));
            if (cut->Count() == 0) return time - back;
        }
        return live::kNoTime;
    }

    /// The windows that end after `time`, computed from the records since `start`.
    SelectTree windows_after(std::int64_t time, std::int64_t start, bool is_old) {
        SelectTree select = copy_of(plan_.select());
        keep_ending(*select, true, time);
        keep_ending(*select, false, retention_.incomplete_after().value_or(live::kNoTime));
        inputs_.keep_since(*select, *plan_.clock, start, is_old);
        return select;
    }

    /// A new record starts a session window, extends one, or merges two.
    void write_sessions() {
        auto oldest = inputs_.oldest_new(*plan_.clock);
        if (!oldest) return;
        const std::int64_t before = retention_.incomplete_before(*oldest - plan_.window->size_us);
        const std::optional<std::int64_t> after = retention_.incomplete_after();
        // A new record can join an incomplete session long before the missing one.
        if (after) retention_.include_sessions(*sessions_after(*after, start_of_sessions(*after)));
        if (before != live::kNoTime || after)
            oldest = retention_.check_new_records(before, was_closed_);
        if (!oldest) return;
        const std::int64_t start = start_of_sessions(*oldest);
        expect_complete_sessions(*oldest, start, live::kNoTime);
        const Collected old = session_.run(windows_after(*oldest, start, true));
        writer_.exchange(*session_.run(windows_after(*oldest, start, false)), old.get(),
                         plan_.names.size());
    }

    /// The sessions that end after `time`, regardless of HAVING, from the records since `start`.
    SelectTree sessions_after(std::int64_t time, std::int64_t start) {
        SelectTree sessions = copy_of(plan_.select());
        sessions->having.reset();
        keep_ending(*sessions, true, time);
        inputs_.keep_since(*sessions, *plan_.clock, start, false);
        return sessions;
    }

    /// Checks the session windows that end after `time`, and unless it is kNoTime by `until`.
    void expect_complete_sessions(std::int64_t time, std::int64_t start, std::int64_t until) {
        const SelectTree sessions = sessions_after(time, start);
        keep_ending(*sessions, false, until);
        retention_.expect_complete_sessions(*sessions, start);
    }

    void write_closed() {
        if (!has_closed_some()) return;
        const std::int64_t start = plan_.has_sessions() ? start_of_sessions(was_closed_)
                                                        : was_closed_ - plan_.window->size_us;
        const Window& window = *plan_.window;
        retention_.expect_complete(
            live::next_window_end(was_closed_, window.slide_us, window.size_us) - window.size_us);
        if (plan_.has_sessions()) expect_complete_sessions(was_closed_, start, progress_.closed);
        // `windows_after` would omit such a window, and it closes only once.
        if (retention_.incomplete_after().value_or(INT64_MAX) < progress_.closed)
            retention_.reject_incomplete();
        SelectTree select = windows_after(was_closed_, start, false);
        keep_ending(*select, false, progress_.closed);
        writer_.add(*session_.run(std::move(select)));
    }

    LiveSession& session_;
    const LivePlan& plan_;
    live::Progress& progress_;
    LiveStore& store_;
    LiveInputs inputs_;
    WindowRetention retention_;
    LiveRowWriter writer_;
    RowEncoder encoder_;
    /// The value of `Progress::closed` before this refresh.
    const std::int64_t was_closed_;
    bool is_stored_ = false;
};

}  // namespace

Refreshed refresh(LiveSession& session, const LivePlan& plan, InputCuts cuts,
                  live::Progress progress, LiveStore& store, const RefreshOptions& options) {
    DLOG_ASSERT(options.records_max > 0 && (!options.only_appends || plan.only_adds()));
    session.check_interrupt();
    const std::int64_t was_closed = progress.closed;
    Refreshed refreshed{.progress = std::move(progress)};
    // The plan has the stored views inlined, so only this checks their authors' privileges.
    if (plan.with_views) session.bind(*plan.with_views, [](const auto& /*planner*/) {});
    if (plan.state) {
        DLOG_ASSERT(options.state != nullptr);
        StateStore state(session, plan, *options.state, store, refreshed.progress);
        Refresh(session, *plan.state, std::move(cuts), refreshed.progress, state)
            .run(options, refreshed);
        refreshed.has_worked |= state.write_view();
    } else {
        Refresh(session, plan, std::move(cuts), refreshed.progress, store).run(options, refreshed);
    }
    DLOG_ASSERT(refreshed.progress.closed >= was_closed, refreshed.progress.closed, was_closed);
    return refreshed;
}

bool Pace::is_idle(LiveSession& session) {
    offsets_.reset();
    contract::Node* const node = session.log().node();
    // A busy query saves the request: its pause has most likely ended for a new record.
    if (node == nullptr ||
        (worked_at_ms_ && steady_ms() - *worked_at_ms_ < contract::kPauseIdleMs / 2))
        return false;
    std::vector<std::string> topics;
    for (const contract::Pause::Watched& one : pause_.watched) topics.push_back(one.topic);
    if (!topics.empty()) offsets_ = value_or_raise(node->offsets_of(std::move(topics)));
    if (due_at_us_ && now_ms() * 1000 >= *due_at_us_) return false;
    if (!can_idle_ || (offsets_ && *offsets_ != pause_.watched)) return false;
    pause_.least_ms = 0;
    return true;
}

void Pace::after(const LivePlan& plan, const Refreshed& refreshed, std::int64_t took_ms) {
    pause_ = {.watched = std::exchange(offsets_, std::nullopt).value_or(refreshed.watched)};
    due_at_us_ = refreshed.due_at_us;
    can_idle_ = !refreshed.is_timed && !refreshed.is_behind;
    worked_at_ms_ = refreshed.has_worked ? std::optional(steady_ms()) : std::nullopt;
    // No topic has the end offset -1, so the wait ends at once.
    if (refreshed.is_behind) pause_.watched.front().ends = {-1};
    if (!refreshed.has_worked || refreshed.is_behind) return;
    // Use the shorter of the last two durations, so that one slow refresh does not delay the next.
    const std::int64_t usual_ms = std::min(took_ms, std::exchange(last_took_ms_, took_ms));
    pause_.least_ms = plan.way == LivePlan::Strategy::kWhole
                          ? std::max(kWholeRestMinMs, 4 * usual_ms)
                          : std::max(kRestMinMs, usual_ms);
    pause_.least_ms = std::min(pause_.least_ms, contract::kPauseDelayMaxMs);
}

std::int64_t steady_ms() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

}  // namespace dlog::duck
