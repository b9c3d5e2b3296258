#include "autopilot/planner/planner.h"

#include <algorithm>
#include <utility>

#include "autopilot/planner/balance.h"
#include "autopilot/planner/model.h"
#include "autopilot/planner/ranges.h"
#include "autopilot/planner/repair.h"
#include "base/assert.h"
#include "base/text.h"

namespace dlog::planner {

namespace {

/// A proposal or problem that persists is reported again after this long.
constexpr Round kRepeatRounds = 360;

void report_flapping(Model& model) {
    for (const Host& host : model.hosts) {
        if (host.history->health != Health::kFlapping) continue;
        model.block(node_text(host.node->id), "find the cause in its log, or drain it",
                    "it has failed " + plural(host.history->failures.size(), "time") + " within " +
                        std::to_string(model.settings.lost_after.ms() / 1000) +
                        " s, so it gets no replicas, and balancing is paused");
    }
}

}  // namespace

Plan Planner::plan(const Observation& seen, const Settings& settings) {
    DLOG_ASSERT(settings.mode != Mode::kOff);
    history_.observe(seen, settings);
    Model model(seen, settings, history_);
    Plan plan{.pause = reason_to_pause(model), .moves = model.moves};
    bool is_filling = false;
    for (const Host& host : model.hosts) {
        plan.nodes.push_back(
            {host.node->id, host.history->health, host.traffic, host.disk(), host.replica_count});
        const std::vector<CoreLoad>& cores = host.node->cores;
        if (!cores.empty())
            plan.nodes.back().busiest_core = std::ranges::max(cores, {}, &CoreLoad::busy);
        is_filling |= host.node->is_filling && host.history->next_fill > 0;
    }
    repair_replicas(model, seen.now);
    repair_controllers(model, seen.now);
    report_flapping(model);
    if (plan.pause.empty()) {
        balance(model);
        split_and_merge(model, seen);
    }
    clients_.plan(seen, settings, model.decisions);
    plan.decisions = std::move(model.decisions);
    plan.limits = clients_.limits();
    plan.is_copying = settings.mode == Mode::kAct && (model.has_own_moves || is_filling);
    mark_repeated(plan.decisions, settings.mode);
    return plan;
}

void Planner::mark_repeated(std::vector<Decision>& decisions, Mode mode) {
    std::erase_if(reported_, [&](const auto& entry) {
        return history_.round >= entry.second + kRepeatRounds;
    });
    for (Decision& decision : decisions) {
        const bool is_problem = decision.action == Action::kNone;
        if (!is_problem && (mode == Mode::kAct || decision.action == Action::kLiftLimit)) continue;
        // A proposal's target changes with the noise in the load, so the key omits it.
        std::string key =
            (is_problem ? decision.change : std::string(action_name(decision.action))) + '\n' +
            decision.subject;
        decision.is_new = reported_.try_emplace(std::move(key), history_.round).second;
    }
}

}  // namespace dlog::planner
