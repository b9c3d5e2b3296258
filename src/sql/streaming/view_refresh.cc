#include "streaming/view_refresh.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/sqlstate.h"
#include "contract/node.h"
#include "contract/transaction_snapshot.h"
#include "ddl/errors.h"
#include "duck/errors.h"
#include "schema/live.h"

namespace dlog::duck {
namespace {

using contract::TopicPtr;
using CutsById = std::map<std::string, PinnedLog::Ranges>;

/// The retry delay after a conflict.
constexpr std::int64_t kConflictPauseMs = 20;
/// Conflicts that last longer than this are reported.
constexpr std::int64_t kRejectedMaxMs = 1000;
/// The minimum pause after a round through the node, which opens a session for each view.
constexpr std::int64_t kNodeRoundRestMinMs = 200;

/// A mirrored view is refreshed elsewhere, so it counts as a base table.
bool is_input_view(const TopicPtr& topic) {
    return topic != nullptr && topic->is_materialized() && !topic->live.is_copy;
}

void lock_view(contract::Locks* locks, const TopicPtr& view, std::uint64_t step) {
    if (locks != nullptr) value_or_raise(locks->lock_table(view, {.step = step}));
}

void add_cuts(CutsById& cuts, const std::vector<TopicPtr>& topics, InputCuts found) {
    DLOG_ASSERT(found.size() == topics.size(), found.size(), topics.size());
    for (std::size_t i = 0; i < topics.size(); ++i) cuts[topics[i]->id] = std::move(found[i]);
}

InputCuts cuts_for(const MaterializedView& view, const CutsById& cuts) {
    InputCuts chosen;
    for (const TopicPtr& input : view.plan().inputs) {
        // An input may have been replaced, or have gained partitions, since the round began.
        const auto found = cuts.find(input->id);
        if (found == cuts.end() || std::ssize(found->second) != input->partition_count)
            reject_outdated_refresh(*view.topic());
        chosen.push_back(found->second);
    }
    return chosen;
}

InputCuts cuts_in_round(MaterializedView& view, const live::Round& round) {
    contract::Log& log = view.session().log();
    std::vector<TopicPtr> views;
    std::vector<TopicPtr> tables;
    for (const TopicPtr& input : view.plan().inputs)
        (is_input_view(input) ? views : tables).push_back(input);
    CutsById cuts;
    if (!tables.empty()) {
        add_cuts(cuts, tables,
                 value_or_raise(contract::exact_cuts_at(log, tables, round.snapshot)));
    }
    if (!views.empty()) add_cuts(cuts, views, value_or_raise(log.ranges(views)));
    for (const TopicPtr& input : views) {
        contract::OffsetRange& cut = cuts.at(input->id).at(0);
        const auto end = round.view_ends.find(input->id);
        if (end == round.view_ends.end() || end->second < cut.first ||
            end->second > cut.stable_end())
            reject_outdated_refresh(*input);
        cut = cut.part(cut.first, end->second);
    }
    return cuts_for(view, cuts);
}

/// Names the upstream view in the errors of `work`.
void as_upstream(const MaterializedView& view, const std::function<void()>& work) {
    try {
        work();
    } catch (const std::exception& thrown) {
        contract::Error error = error_from(duckdb::ErrorData(thrown), {});
        if (error.sqlstate == sqlstate::kQueryCanceled) throw;
        error.message = "cannot refresh the input view " + ddl::quoted(view.topic()->name) + ": " +
                        error.message;
        raise(error);
    }
}

}  // namespace

ViewRefresh::ViewRefresh(DuckSession& outer, TopicPtr view, Kind kind)
    : outer_(outer), kind_(kind), view_(outer, std::move(view)) {}

bool ViewRefresh::attempt() {
    view_.session().check_interrupt();
    // No topic has the end offset -1, so the wait ends right after the minimum pause.
    pause_ = {.least_ms = kConflictPauseMs,
              .watched = {{.topic = view_.topic()->name, .ends = {-1}}}};
    view_.follow_topics();
    try {
        const bool is_current = refresh();
        rejected_since_ms_.reset();
        return is_current;
    } catch (const std::exception& thrown) {
        const std::string state = sqlstate_of(thrown);
        // The lock wait has timed out, because a view of a different owner is still refreshing.
        if (state == sqlstate::kLockNotAvailable) return false;
        if (!has_lost_race(thrown)) throw;
        // The log may have accepted the refresh and rejected only its retry. The next one finds
        // out.
        view_.session().log().forget_topics();
        if (!rejected_since_ms_) rejected_since_ms_ = steady_ms();
        if (steady_ms() - *rejected_since_ms_ < kRejectedMaxMs) return false;
        rejected_since_ms_.reset();
        // Only the query's own AT clause can be too old in every attempt.
        if (state == sqlstate::kSnapshotTooOld && view_.plan().is_timed) throw;
        raise(sqlstate::kObjectInUse, "another transaction is still writing to " +
                                          ddl::quoted(view_.topic()->name) + " or its input views");
    }
}

bool ViewRefresh::refresh() {
    if (kind_ == Kind::kAutomatic && view_.pace().is_idle(view_.session())) {
        pause_ = view_.pace().pause();
        return true;
    }
    const std::shared_ptr<contract::Locks> locks = view_.session().log().begin_locks();
    lock_view(locks.get(), view_.topic(), 0);
    const LivePlan& plan = view_.plan();
    // A continuous query looks rows up at processing time, so it promises no common snapshot.
    const bool combines = plan.inputs.size() > 1 && !plan.is_continuous();
    std::optional<InputCuts> cuts;
    upstream_rest_ms_ = 0;
    if ((combines || kind_ == Kind::kRequested) &&
        std::ranges::any_of(plan.inputs, is_input_view)) {
        const auto upstream = find_upstream();
        cuts = upstream ? refresh_here(*upstream, locks.get()) : refresh_through_node();
    }
    const bool is_current = view_.refresh(std::move(cuts));
    pause_ = view_.pace().pause();
    if (is_current) pause_.least_ms = std::max(pause_.least_ms, upstream_rest_ms_);
    return is_current;
}

std::optional<std::vector<MaterializedView*>> ViewRefresh::find_upstream() {
    contract::Log& log = view_.session().log();
    const TopicPtr& own = view_.topic();
    std::map<std::string, TopicPtr> topics = {{own->name, own}};
    bool has_other_owner = false;
    const auto inputs_of = [&](const std::string& view) {
        std::vector<std::string> names;
        for (const schema::LiveInput& input : topics.at(view)->live.inputs) {
            TopicPtr topic = value_or_raise(log.find(input.topic));
            if (!is_input_view(topic)) continue;
            // The owner's address and groups count too, because they affect its privileges.
            if (topic->live.owner != own->live.owner) {
                has_other_owner = true;
                continue;
            }
            names.push_back(topic->name);
            topics.emplace(names.back(), std::move(topic));
        }
        return names;
    };
    std::vector<std::string> order = value_or_raise(live::refresh_order({own->name}, inputs_of));
    DLOG_ASSERT(order.back() == own->name, order.back(), own->name);
    order.pop_back();
    auto known = std::exchange(upstream_, {});
    if (has_other_owner) return std::nullopt;
    std::vector<MaterializedView*> views;
    for (const std::string& name : order) {
        const TopicPtr& topic = topics.at(name);
        auto& view = upstream_[topic->id] = std::move(known[topic->id]);
        if (view == nullptr) view = std::make_unique<MaterializedView>(outer_, topic);
        views.push_back(view.get());
    }
    return views;
}

InputCuts ViewRefresh::refresh_here(const std::vector<MaterializedView*>& upstream,
                                    contract::Locks* locks) {
    std::vector<TopicPtr> tables;
    const auto add_tables = [&](const MaterializedView& view) {
        for (const TopicPtr& input : view.plan().inputs)
            if (!is_input_view(input) &&
                std::ranges::count(tables, input->id, &contract::Topic::id) == 0)
                tables.push_back(input);
    };
    add_tables(view_);
    for (MaterializedView* const view : upstream) {
        as_upstream(*view, [&] { view->follow_topics(); });
        add_tables(*view);
    }
    // The first view gets the last lock, so that rolling back releases one lock at a time.
    const std::size_t count = upstream.size();
    for (std::size_t step = 1; step <= count; ++step)
        lock_view(locks, upstream[count - step]->topic(), step);
    CutsById cuts;
    if (!tables.empty())
        add_cuts(cuts, tables, value_or_raise(view_.session().log().ranges(tables)));
    for (std::size_t i = 0; i < count; ++i) {
        MaterializedView& view = *upstream[i];
        as_upstream(view, [&] {
            view.refresh(cuts_for(view, cuts));
            cuts[view.topic()->id] = {view.result_cut()};
        });
        upstream_rest_ms_ = std::max(upstream_rest_ms_, view.pace().pause().least_ms);
        if (locks != nullptr) locks->roll_back_to(count - i);
    }
    return cuts_for(view_, cuts);
}

InputCuts ViewRefresh::refresh_through_node() {
    contract::Node* const node = view_.session().log().node();
    if (node == nullptr) reject("only a node can refresh the views of another owner");
    std::vector<std::string> names;
    for (const TopicPtr& input : view_.plan().inputs)
        if (is_input_view(input)) names.push_back(input->name);
    const std::int64_t began_ms = steady_ms();
    const auto round = live::parse_round(value_or_raise(node->refresh_views(std::move(names))));
    DLOG_ASSERT(round.has_value(), view_.topic()->name);
    upstream_rest_ms_ =
        std::clamp(2 * (steady_ms() - began_ms), kNodeRoundRestMinMs, contract::kPauseDelayMaxMs);
    return cuts_in_round(view_, *round);
}

std::int64_t refresh_in_round(DuckSession& outer, TopicPtr topic, const live::Round& round) {
    MaterializedView view(outer, std::move(topic));
    view.follow_topics();
    view.refresh(cuts_in_round(view, round));
    return view.result_cut().end;
}

}  // namespace dlog::duck
