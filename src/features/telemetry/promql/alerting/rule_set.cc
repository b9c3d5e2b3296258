#include "telemetry/promql/alerting/rule_set.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <string>
#include <tuple>

namespace dlog::alerting {

namespace {

/// How long after the last rule evaluation the restore queries are evaluated. It is longer than the
/// step of kLastSeenQuery, and shorter than the five-minute query lookback.
constexpr Duration kAfterLastSeen = seconds(4 * 60);

using Identity = std::tuple<bool, std::string, Labels>;
using Unclaimed = std::multimap<Identity, const GroupState::Entry*>;

Identity identity_of(const Rule& rule) {
    return {rule.is_alert, rule.name, sources_of(rule.labels)};
}

void claim_states(Unclaimed& unclaimed, RuleSet& rules, bool needs_same_query) {
    for (GroupState& group : rules) {
        for (std::size_t i = 0; i < group.rules.size(); ++i) {
            if (group.rules[i].state != nullptr) continue;
            const Rule& rule = group.group->rules[i];
            const auto [begin, end] = unclaimed.equal_range(identity_of(rule));
            const auto found = std::find_if(begin, end, [&](const auto& old) {
                return !needs_same_query || old.second->state->rule().query == rule.query;
            });
            if (found == end) continue;
            group.rules[i] = {std::make_shared<RuleState>(group.group, i, *found->second->state),
                              found->second->took};
            unclaimed.erase(found);
        }
    }
}

/// Any user who can write samples can write these series, so their values are untrusted.
std::optional<Timestamp> time_of(double seconds) {
    if (!(seconds >= 0 && seconds < 1e11)) return std::nullopt;
    return Timestamp{std::llround(seconds * 1'000)};
}

/// Returns the number of the rule's constant labels, or nothing if one does not match the alert.
std::optional<std::size_t> likeness(const Rule& rule, const Labels& alert) {
    std::size_t count = 0;
    for (const auto& [name, one] : rule.labels) {
        if (!one.is_constant() || name == kAlertNameLabel) continue;
        if (label_of(alert, name) != one.source()) return std::nullopt;
        ++count;
    }
    return count;
}

using ByName = std::multimap<std::string_view, RuleState*>;

/// Replaces the states of the alerting rules with copies that the caller may change.
ByName copy_alert_states(RuleSet& rules) {
    ByName by_name;
    for (GroupState& group : rules) {
        for (auto& entry : group.rules) {
            if (!entry.state->rule().is_alert) continue;
            const auto copy = std::make_shared<RuleState>(*entry.state);
            by_name.emplace(copy->rule().name, copy.get());
            entry.state = copy;
        }
    }
    return by_name;
}

RuleState* owner_of(const ByName& rules, const Labels& alert) {
    RuleState* best = nullptr;
    std::optional<std::size_t> most;
    const auto [begin, end] = rules.equal_range(label_of(alert, kAlertNameLabel));
    for (auto one = begin; one != end; ++one) {
        const auto count = likeness(one->second->rule(), alert);
        if (count <= most) continue;
        most = count;
        best = one->second;
    }
    return best;
}

}  // namespace

Reloaded reload(const RuleSet& old, const std::vector<GroupPtr>& groups) {
    Unclaimed unclaimed;
    for (const GroupState& group : old) {
        for (const auto& entry : group.rules) {
            unclaimed.emplace(identity_of(entry.state->rule()), &entry);
        }
    }
    Reloaded next;
    for (const GroupPtr& group : groups) {
        next.rules.push_back({group, std::vector<GroupState::Entry>(group->rules.size())});
    }
    claim_states(unclaimed, next.rules, true);
    claim_states(unclaimed, next.rules, false);
    for (GroupState& group : next.rules) {
        for (std::size_t i = 0; i < group.rules.size(); ++i) {
            RuleStatePtr& state = group.rules[i].state;
            if (state == nullptr) state = std::make_shared<RuleState>(group.group, i);
        }
    }
    for (const auto& [identity, entry] : unclaimed) next.removed.push_back(entry->state);
    return next;
}

std::optional<Timestamp> restore_time(const Vector& last_seen, Timestamp now) {
    const auto last = last_seen.empty() ? std::nullopt : time_of(last_seen.front().value);
    if (!last) return std::nullopt;
    return std::min(Timestamp{last->ms + kAfterLastSeen.ms()}, now);
}

RuleSet restored(RuleSet rules, const Vector& active_at, const Vector& seen_at, Timestamp now,
                 const Externals& externals) {
    const ByName by_name = copy_alert_states(rules);
    std::map<Labels, Timestamp> beginnings;
    for (Element one : active_at) {
        one.labels.erase(kNameLabel);
        if (const auto time = time_of(one.value)) beginnings[one.labels] = std::min(*time, now);
    }
    for (Element one : seen_at) {
        const bool fires =
            label_of(one.labels, kAlertStateLabel) == state_name(AlertState::kFiring);
        one.labels.erase(kNameLabel);
        one.labels.erase(kAlertStateLabel);
        const auto beginning = beginnings.find(one.labels);
        const auto seen = time_of(one.value);
        RuleState* const owner = owner_of(by_name, one.labels);
        if (beginning == beginnings.end() || !seen || owner == nullptr) continue;
        if (owner->alerts().size() == kAlertsMax) continue;
        const AlertState state = fires ? AlertState::kFiring : AlertState::kPending;
        owner->restore(now, {one.labels, state, beginning->second, *seen}, externals);
    }
    return rules;
}

RuleSet with_fired(RuleSet rules, const Vector& fired, Timestamp now, const Externals& externals) {
    const ByName by_name = copy_alert_states(rules);
    for (Element one : fired) {
        one.labels.erase(kNameLabel);
        const auto active_at = time_of(one.value);
        RuleState* const owner = owner_of(by_name, one.labels);
        if (active_at && owner != nullptr)
            owner->restore_fired(now, one.labels, *active_at, externals);
    }
    return rules;
}

}  // namespace dlog::alerting
