#include "streaming/live_inputs.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/joined.h"
#include "base/sorted.h"
#include "duck/errors.h"
#include "statements/live/cut_delta.h"
#include "tables/keyed_rows.h"
#include "tables/time_travel.h"

namespace dlog::duck {
namespace {

/// Above this many changes of a keyed input, a full recomputation is cheaper than the lookups.
constexpr std::int64_t kChangesMax = 200'000;
/// The time index has one entry per block of this many offsets.
constexpr std::int64_t kBlockOffsets = 16'384;
/// A time further in the future is an outlier, not the result of a producer's fast clock.
constexpr std::int64_t kClockSkewMaxUs = 60'000'000;

void keep_newest(std::map<std::size_t, std::int64_t>& times, std::int64_t partition,
                 std::int64_t time) {
    auto& newest = times.try_emplace(static_cast<std::size_t>(partition), time).first->second;
    newest = std::max(newest, time);
}

/// The number of deleted offsets, in the form of a time index, which every release can store.
live::TimeIndex::Mark deleted_offsets(const PinnedLog::Ranges& ranges) {
    live::TimeIndex::Mark deleted;
    for (const contract::OffsetRange& range : ranges) deleted.offset += range.first;
    return deleted;
}

}  // namespace

InputCuts current_cuts(LiveSession& session, const LivePlan& plan) {
    return plan.inputs.empty() ? InputCuts() : value_or_raise(session.log().ranges(plan.inputs));
}

LiveInputs::LiveInputs(LiveSession& session, const LivePlan& plan, InputCuts cuts,
                       live::Progress& progress)
    : session_(session), plan_(plan), progress_(progress) {
    DLOG_ASSERT(cuts.size() == plan.inputs.size(), cuts.size(), plan.inputs.size());
    for (std::size_t i = 0; i < cuts.size(); ++i) {
        const contract::TopicPtr& topic = plan.inputs[i];
        inputs_[topic->first_id()] = {.topic = topic,
                                      .ranges = std::move(cuts[i]),
                                      .is_unknown = !progress.inputs.contains(topic->first_id())};
    }
    std::erase_if(progress.inputs,
                  [&](const auto& entry) { return !inputs_.contains(entry.first); });
    std::erase_if(progress.times, [&](const auto& entry) {
        return !inputs_.contains(entry.first.substr(0, entry.first.rfind('.')));
    });
    for (const auto& [id, input] : inputs_) {
        PinnedLog::Ranges& covered = progress.inputs[id];
        for (std::size_t i = covered.size(); i < input.ranges.size(); ++i)
            covered.push_back({.first = input.ranges[i].first, .end = input.ranges[i].first});
        covered.resize(input.ranges.size());
    }
}

bool LiveInputs::has_lost_start(const contract::Topic& input) const {
    return !std::ranges::equal(inputs_.at(input.first_id()).ranges,
                               progress_.inputs.at(input.first_id()), {},
                               &contract::OffsetRange::first, &contract::OffsetRange::first);
}

bool LiveInputs::has_backlog(std::size_t source) const {
    const Input& input = input_of(source);
    return !std::ranges::equal(input.ranges, progress_.inputs.at(input.topic->first_id()), {},
                               &contract::OffsetRange::end, &contract::OffsetRange::end);
}

bool LiveInputs::may_have_lost(std::size_t source, std::int64_t time) {
    const PinnedLog::Ranges& ranges = input_of(source).ranges;
    const bool has_index =
        source == plan_.clock && plan_.sources[source].time && time > live::kNoTime;
    for (std::size_t i = 0; i < ranges.size(); ++i)
        if (ranges[i].first > 0 &&
            (!has_index || times(source)[i].first_offset(time) < ranges[i].first))
            return true;
    return false;
}

bool LiveInputs::have_lost_end() const {
    for (const auto& [id, input] : inputs_)
        for (std::size_t i = 0; i < input.ranges.size(); ++i)
            if (!input.ranges[i].includes(progress_.inputs.at(id)[i])) return true;
    return false;
}

void LiveInputs::restart_empty() {
    progress_.times.clear();
    progress_.misfits = 0;
    progress_.counts = progress_.joined_counts = {};
    progress_.frozen = live::kNoTime;
    for (const auto& [id, input] : inputs_) {
        for (std::size_t i = 0; i < input.ranges.size(); ++i)
            progress_.inputs.at(id)[i] = {.first = input.ranges[i].first,
                                          .end = input.ranges[i].first};
        if (plan_.keeps_windows() && is_trimmed(*input.topic))
            progress_.times[id + ".start"].emplace_back().add(deleted_offsets(input.ranges));
    }
}

void LiveInputs::pin(std::int64_t records_max) {
    for (auto& [id, input] : inputs_) {
        PinnedLog::Ranges& covered = progress_.inputs.at(id);
        DLOG_ASSERT(input.from.empty() && covered.size() == input.ranges.size(), id);
        std::int64_t backlog = 0;
        for (std::size_t i = 0; i < covered.size(); ++i) {
            const contract::OffsetRange& range = input.ranges[i];
            progress_.missed += std::max<std::int64_t>(range.first - covered[i].end, 0);
            input.old.push_back(live::retained(covered[i], range));
            input.from.push_back(live::first_new(input.old[i], range));
            backlog += range.end - input.from[i];
        }
        // Take the same fraction of each partition's backlog, so that their event times stay close.
        const std::int64_t steps = input.topic->is_keyed() ? 1 : 1 + backlog / records_max;
        is_behind_ |= steps > 1;
        for (std::size_t i = 0; i < covered.size(); ++i) {
            contract::OffsetRange& range = input.ranges[i];
            const std::int64_t share = (range.end - input.from[i] + steps - 1) / steps;
            if (steps > 1) range = live::step_towards(input.old[i], range, input.from[i] + share);
        }
        covered = input.ranges;
        session_.pinned().pin(input.topic, input.ranges);
    }
}

const LiveInputs::Input& LiveInputs::input_of(std::size_t source) const {
    return inputs_.at(plan_.sources.at(source).topic->first_id());
}

bool LiveInputs::has_new(const Input& input) {
    return !std::ranges::equal(input.from, input.ranges, {}, {}, &contract::OffsetRange::end);
}

bool LiveInputs::has_changed() const {
    return std::ranges::any_of(inputs_, [](const auto& entry) { return has_new(entry.second); });
}

bool LiveInputs::has_changed(std::size_t source) const {
    return has_new(input_of(source));
}

bool LiveInputs::is_trimmed(const contract::Topic& input) const {
    const auto start = progress_.times.find(input.first_id() + ".start");
    return deleted_offsets(inputs_.at(input.first_id()).ranges) !=
           (start == progress_.times.end() ? live::TimeIndex() : start->second.at(0)).last();
}

bool LiveInputs::has_trimmed_log() const {
    return std::ranges::any_of(
        plan_.inputs, [&](const auto& input) { return !input->is_keyed() && is_trimmed(*input); });
}

std::int64_t LiveInputs::offset_count(std::size_t source) const {
    std::int64_t count = 0;
    for (const contract::OffsetRange& range : input_of(source).ranges)
        count += range.end - range.first;
    return count;
}

std::vector<contract::Pause::Watched> LiveInputs::watched() const {
    std::vector<contract::Pause::Watched> all;
    for (const auto& [id, input] : inputs_) {
        all.push_back({.topic = input.topic->name, .ends = {}});
        for (const contract::OffsetRange& range : input.ranges) {
            all.back().ends.push_back(range.end);
            all.back().firsts.push_back(range.first);
        }
    }
    return all;
}

// ---- Times

std::vector<live::TimeIndex>& LiveInputs::times(std::size_t source) {
    const Input& input = input_of(source);
    auto& indexes = progress_.times[input.topic->first_id() + '.' + std::to_string(source)];
    indexes.resize(input.ranges.size());
    return indexes;
}

void LiveInputs::read_times(std::int64_t now_us) {
    const std::int64_t horizon = now_us + kClockSkewMaxUs;
    for (std::size_t source = 0; source < plan_.sources.size(); ++source) {
        const LiveSource& timed = plan_.sources[source];
        if (!timed.time) continue;
        const Input& input = input_of(source);
        std::vector<live::TimeIndex>& indexes = times(source);
        if (!has_new(input)) continue;
        SelectTree records = select_of("SELECT _partition, _offset", table_of(timed));
        records->select_list.push_back(expression_of("dlog_micros($1)", {timed.time.get()}));
        keep_new(*records, source);
        const Collected blocks = session_.run(select_of(
            "SELECT p, max(o) + 1, min(t), max(t), max(t) FILTER (WHERE t <= " +
                std::to_string(horizon) + "), min(o) WHERE t IS NOT NULL GROUP BY p, o // " +
                std::to_string(kBlockOffsets) + " ORDER BY 2",
            as_table(std::move(records), "r", {"p", "o", "t"})));
        for (const duckdb::ColumnDataRow& block : blocks->Rows()) {
            const auto at = [&](duckdb::idx_t column) {
                return block.GetValue(column).GetValue<std::int64_t>();
            };
            indexes.at(static_cast<std::size_t>(at(0)))
                .add_from(at(5), {.offset = at(1), .newest = at(3)});
            std::int64_t& oldest = oldest_new_.try_emplace(source, at(2)).first->second;
            oldest = std::min(oldest, at(2));
            if (source != plan_.clock) continue;
            has_future_records_ |= at(3) > horizon;
            if (!block.GetValue(4).IsNull()) keep_newest(newest_new_, at(0), at(4));
        }
    }
}

/// Returns the time indexes for the watermark, in which each event time is capped at the time when
/// it was read. They are separate because the source's main time index must keep future times to
/// find those records again.
std::vector<live::TimeIndex>& LiveInputs::event_times() {
    const std::vector<live::TimeIndex>& exact = times(*plan_.clock);
    auto& capped = progress_.times[input_of(*plan_.clock).topic->first_id() + ".watermark"];
    capped.resize(exact.size());
    return capped;
}

/// A record whose event time is far in the future advances the watermark only if the query selects
/// it, and then only to its Kafka timestamp.
void LiveInputs::count_future_records(std::int64_t now_us) {
    const Window& window = *plan_.window;
    const LiveSource& clock = plan_.sources[*plan_.clock];
    SelectTree records = copy_of(*window.records);
    records->select_list[0] = column_of_source(clock, "_partition");
    records->select_list.push_back(call_of("dlog_micros", column_of_source(clock, "_timestamp")));
    add_condition(records->where_clause,
                  expression_of("dlog_micros($1) > " + std::to_string(now_us + kClockSkewMaxUs),
                                {window.time.get()}));
    keep_new(*records, *plan_.clock);
    const Collected newest =
        session_.run(select_of("SELECT p, max(t) WHERE t IS NOT NULL GROUP BY p",
                               as_table(std::move(records), "r", {"p", "t"})));
    for (const duckdb::ColumnDataRow& row : newest->Rows())
        keep_newest(newest_new_, row.GetValue(0).GetValue<std::int64_t>(),
                    row.GetValue(1).GetValue<std::int64_t>());
}

std::int64_t LiveInputs::advance_watermark(std::int64_t now_us) {
    // Skip future records during a backlog: one of them could move the watermark past all unread
    // records.
    if (has_future_records_ && !is_behind_) count_future_records(now_us);
    const Input& input = input_of(*plan_.clock);
    std::vector<live::TimeIndex>& partitions = event_times();
    for (std::size_t i = 0; i < partitions.size(); ++i)
        if (partitions[i].active_at == live::kNoTime || input.from[i] < input.ranges[i].end)
            partitions[i].active_at = now_us;
    const std::int64_t before = live::watermark_of(partitions, now_us);
    for (const auto& [i, newest] : newest_new_)
        partitions.at(i).add_from(
            input.from[i], {.offset = input.ranges[i].end, .newest = std::min(newest, now_us)});
    const auto timeout = idle_timeout();
    return hold_watermark(before, std::max(live::watermark_of(partitions, now_us),
                                           timeout ? timeout->watermark(now_us) : live::kNoTime));
}

std::optional<live::IdleTimeout> LiveInputs::idle_timeout() {
    if (plan_.idle_timeout_us == 0) return std::nullopt;
    live::IdleTimeout timeout{.slide_us = plan_.window->slide_us,
                              .size_us = plan_.window->size_us,
                              .grace_us = plan_.within_us};
    const std::vector<live::TimeIndex>& capped = event_times();
    for (std::size_t i = 0; i < capped.size(); ++i) {
        timeout.expires_at =
            std::max(timeout.expires_at, capped[i].active_at + plan_.idle_timeout_us);
        if (capped[i].last().newest == live::kNoTime) continue;
        // This includes the windows of a producer with a fast clock, but not those of outliers.
        const std::int64_t newest = std::min(times(*plan_.clock)[i].last().newest,
                                             capped[i].last().newest + kClockSkewMaxUs);
        timeout.newest = std::max(timeout.newest, newest);
    }
    return timeout;
}

/// The records of an open transaction were not late when they were written, so later records must
/// not close their windows.
std::int64_t LiveInputs::hold_watermark(std::int64_t before, std::int64_t after) {
    const PinnedLog::Ranges& ranges = input_of(*plan_.clock).ranges;
    const auto known = std::exchange(progress_.holds, {});
    for (std::size_t i = 0; i < ranges.size(); ++i) {
        for (const contract::ExcludedTransaction& one : ranges[i].excluded) {
            const std::pair place(static_cast<std::int64_t>(i), one.first);
            const auto found = known.find(place);
            progress_.holds[place] = found == known.end() ? before : found->second;
            after = std::min(after, progress_.holds[place]);
        }
    }
    return after;
}

bool LiveInputs::has_active_partition(std::int64_t now_us) {
    return std::ranges::any_of(event_times(), [&](const live::TimeIndex& partition) {
        return now_us - partition.active_at < live::kIdleUs;
    });
}

std::optional<std::int64_t> LiveInputs::oldest_new(std::size_t source) const {
    return oldest_new_.contains(source) ? std::optional(oldest_new_.at(source)) : std::nullopt;
}

// ---- Changed rows

std::optional<std::vector<std::vector<std::string>>> LiveInputs::changed_keys(const Input& input) {
    std::int64_t count = 0;
    for (std::size_t i = 0; i < input.ranges.size(); ++i)
        count += input.ranges[i].end - input.from[i];
    if (count > kChangesMax) return std::nullopt;
    std::vector<std::vector<std::string>> keys(input.ranges.size());
    for (std::size_t i = 0; i < keys.size(); ++i) {
        const contract::OffsetRange& range = input.ranges[i];
        if (input.from[i] == range.end) continue;
        const auto cursor = session_.log().read({.topic = input.topic,
                                                 .partition = static_cast<std::int32_t>(i),
                                                 .range = range.part(input.from[i], range.end)});
        while (const auto records = value_or_raise(cursor->next()))
            for (const contract::Record& record : records->all())
                if (!input.old[i].shows(record.offset, record.producer))
                    keys[i].push_back(escaped_key(record.key).value_or(std::string(record.key)));
        sort_unique(keys[i]);
    }
    return keys;
}

bool LiveInputs::read_changed_rows() {
    for (std::size_t source = 0; source < plan_.sources.size(); ++source) {
        const Input& input = input_of(source);
        if (!input.topic->is_keyed() || !has_new(input)) continue;
        const auto keys = changed_keys(input);
        if (!keys) return false;
        const std::string slot = std::to_string(source);
        PinnedLog& log = session_.pinned();
        try {
            images_[source].before =
                log.show(slot + 'b', input.topic, session_.look_up(input.topic, *keys, input.old));
        } catch (const std::exception& thrown) {
            if (has_lost_race(thrown)) return false;
            throw;
        }
        images_[source].after =
            log.show(slot + 'a', input.topic, session_.look_up(input.topic, *keys));
    }
    return true;
}

// ---- Rewriting a SELECT to read only the changes

std::string LiveInputs::show(std::size_t source, char slot, const Offsets& firsts, bool is_old) {
    const Input& input = input_of(source);
    PinnedLog::Ranges ranges;
    for (std::size_t i = 0; i < input.ranges.size(); ++i) {
        const contract::OffsetRange& all = is_old ? input.old[i] : input.ranges[i];
        ranges.push_back(all.part(std::clamp(firsts[i], all.first, all.end), all.end));
    }
    return session_.pinned().show(std::to_string(source) + slot, input.topic, std::move(ranges));
}

std::string LiveInputs::show_new(std::size_t source) {
    const Input& input = input_of(source);
    PinnedLog::Ranges ranges;
    for (std::size_t i = 0; i < input.ranges.size(); ++i)
        ranges.push_back(input.ranges[i].part(input.from[i], input.ranges[i].end));
    return session_.pinned().show(std::to_string(source) + 'n', input.topic, std::move(ranges),
                                  input.old);
}

void LiveInputs::redirect(duckdb::SelectNode& select, std::size_t source,
                          const std::string& name) const {
    change_source(select, plan_.sources[source], [&](duckdb::BaseTableRef& table) {
        table.table_name = name;
        table.at_clause.reset();
    });
}

std::int64_t LiveInputs::count_new_misfits() {
    std::int64_t count = 0;
    std::set<std::string> counted;
    for (std::size_t source = 0; source < plan_.sources.size(); ++source) {
        const LiveSource& read = plan_.sources[source];
        const auto declares = [&](const char* name) { return read.topic->find_field(name); };
        if (!has_changed(source) || declares("_error") ||
            (!read.is_log() && (declares("_offset") || declares("_partition"))) ||
            !counted.insert(read.topic->id).second)
            continue;
        SelectTree errors = select_of("SELECT count(_error)", table_of(read));
        if (read.is_log()) {
            keep_new(*errors, source);
        } else {
            std::vector<std::string> firsts;
            for (const std::int64_t first : input_of(source).from)
                firsts.push_back(std::to_string(first));
            errors->where_clause = expression_of("_error IS NOT NULL AND _offset >= ([" +
                                                 joined(firsts) + "])[_partition + 1]");
        }
        count += session_.run(std::move(errors))->GetRows().GetValue(0, 0).GetValue<std::int64_t>();
    }
    return count;
}

void LiveInputs::keep_new(duckdb::SelectNode& select, std::size_t source) {
    redirect(select, source, show_new(source));
}

bool LiveInputs::keep_since(duckdb::SelectNode& select, std::size_t source, std::int64_t time,
                            bool is_old) {
    const Input& input = input_of(source);
    Offsets firsts(input.ranges.size(), 0);
    bool leaves_out = false;
    for (std::size_t i = 0; time > live::kNoTime && i < firsts.size(); ++i) {
        firsts[i] = times(source)[i].first_offset(time);
        leaves_out |= firsts[i] > input.ranges[i].first;
    }
    // If no record is excluded, read the topic directly, because it may have column files.
    if (!leaves_out && !is_old)
        redirect(select, source, input.topic->name);
    else
        redirect(select, source, show(source, is_old ? 'o' : 's', firsts, is_old));
    return leaves_out;
}

void LiveInputs::narrow_others(duckdb::SelectNode& select, std::size_t source,
                               bool keeps_earlier_old) {
    for (std::size_t other = 0; other < plan_.sources.size(); ++other) {
        const LiveSource& log = plan_.sources[other];
        if (other == source || !log.is_log()) continue;
        const auto oldest = log.reach_us ? oldest_new(source) : std::nullopt;
        keep_since(select, other, oldest ? *oldest - *log.reach_us : live::kNoTime,
                   keeps_earlier_old && other < source && has_changed(other));
    }
}

/// The delta of a join is the sum, over all sources, of that source's delta joined with the old
/// state of the preceding sources and the new state of the following ones.
std::vector<SelectTree> LiveInputs::added(const duckdb::SelectNode& select,
                                          const duckdb::SelectNode* updated,
                                          const duckdb::SelectNode* negated) {
    std::vector<SelectTree> variants;
    for (std::size_t source = 0; source < plan_.sources.size(); ++source) {
        if (!has_changed(source)) continue;
        const auto vary = [&](const duckdb::SelectNode& from) -> duckdb::SelectNode& {
            duckdb::SelectNode& variant = *variants.emplace_back(copy_of(from));
            for (std::size_t other = 0; negated != nullptr && other < source; ++other)
                if (has_changed(other)) turn_back(variant, other);
            return variant;
        };
        if (plan_.sources[source].is_log()) {
            duckdb::SelectNode& variant = vary(select);
            keep_new(variant, source);
            narrow_others(variant, source, true);
        } else if (negated != nullptr) {
            redirect(vary(*updated), source, images_.at(source).after);
            redirect(vary(*negated), source, images_.at(source).before);
        }
    }
    return variants;
}

void LiveInputs::turn_back(duckdb::SelectNode& select, std::size_t source) {
    if (plan_.sources[source].is_log()) {
        redirect(select, source, show(source, 'w', Offsets(input_of(source).from.size(), 0), true));
        return;
    }
    const duckdb::Value version = version_value(input_of(source).old);
    change_source(select, plan_.sources[source], [&](duckdb::BaseTableRef& table) {
        table.at_clause = duckdb::make_uniq<duckdb::AtClause>(
            "VERSION", duckdb::make_uniq<duckdb::ConstantExpression>(version));
    });
}

std::vector<std::string> LiveInputs::changed_tables(std::size_t source) {
    if (plan_.sources[source].is_log()) return {show_new(source)};
    return {images_.at(source).before, images_.at(source).after};
}

std::vector<SelectTree> LiveInputs::reached(const duckdb::SelectNode& select, bool is_old) {
    std::vector<SelectTree> variants;
    for (std::size_t source = 0; source < plan_.sources.size(); ++source) {
        const LiveSource& changed = plan_.sources[source];
        // An append-only input's new records cannot affect the previous result, except through an
        // outer join.
        if (!has_changed(source) || (is_old && changed.is_log() && !changed.outer_condition))
            continue;
        duckdb::SelectNode& variant = *variants.emplace_back(copy_of(select));
        for (std::size_t other = 0; is_old && other < plan_.sources.size(); ++other)
            if (has_changed(other)) turn_back(variant, other);
        if (changed.outer_condition) {
            keep_affected(variant, changed, changed_tables(source));
        } else if (changed.is_log()) {
            keep_new(variant, source);
            narrow_others(variant, source, false);
        } else {
            redirect(variant, source,
                     is_old ? images_.at(source).before : images_.at(source).after);
        }
    }
    return variants;
}

}  // namespace dlog::duck
