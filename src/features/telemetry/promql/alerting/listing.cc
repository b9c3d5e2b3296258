#include "telemetry/promql/alerting/listing.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/ascii.h"
#include "base/json.h"
#include "base/result.h"
#include "telemetry/promql/alerting/messages.h"
#include "telemetry/promql/text.h"

namespace dlog::alerting {

namespace {

/// Returns true if no such parameter is given, or one has this value.
bool allows(const Parameters& parameters, std::string_view name, std::string_view value) {
    bool is_given = false;
    for (const auto& [one, wanted] : parameters) {
        if (one != name || wanted.empty()) continue;
        if (name.ends_with("[]") ? wanted == value : equal_ignoring_case(wanted, value))
            return true;
        is_given = true;
    }
    return !is_given;
}

std::string seconds_json(Duration span) {
    return promql::value_text(static_cast<double>(span.ns) / 1e9);
}

std::string value_json(double value) {
    if (!std::isfinite(value)) return json_string(promql::value_text(value));
    char text[32];
    const auto written = std::to_chars(text, std::end(text), value, std::chars_format::scientific);
    return json_string({text, written.ptr});
}

/// `object` must be a non-empty JSON object.
void add_member(std::string& object, std::string_view name, const std::string& json) {
    object.insert(object.size() - 1, ',' + json_string(name) + ':' + json);
}

void add_alerts(const RuleState& state, std::vector<std::string>& to) {
    for (const auto& [labels, alert] : state.alerts()) {
        if (alert.state == AlertState::kInactive) continue;
        to.push_back(json_object({{"labels", labels_json(labels)},
                                  {"annotations", labels_json(alert.annotations)},
                                  {"state", json_string(state_name(alert.state))},
                                  {"activeAt", time_json(alert.active_at)},
                                  {"value", value_json(alert.value)}}));
        if (alert.keep_firing_since == kNoTimestamp) continue;
        add_member(to.back(), "keepFiringSince", time_json(alert.keep_firing_since));
    }
}

std::string rule_json(const GroupState::Entry& entry, bool has_alerts) {
    const RuleState& state = *entry.state;
    const Rule& rule = state.rule();
    const std::string_view health = state.evaluated_at() == kNoTimestamp ? "unknown"
                                    : state.error().empty()              ? "ok"
                                                                         : "err";
    std::string json = json_object({{"type", json_string(rule.is_alert ? "alerting" : "recording")},
                                    {"name", json_string(rule.name)},
                                    {"query", json_string(rule.query)},
                                    {"labels", labels_json(sources_of(rule.labels))},
                                    {"health", json_string(health)},
                                    {"evaluationTime", seconds_json(entry.took)},
                                    {"lastEvaluation", time_json(state.evaluated_at())}});
    if (!state.error().empty()) add_member(json, "lastError", json_string(state.error()));
    if (!rule.is_alert) return json;
    AlertState worst = AlertState::kInactive;
    for (const auto& [labels, alert] : state.alerts()) worst = std::max(worst, alert.state);
    std::vector<std::string> alerts;
    if (has_alerts) add_alerts(state, alerts);
    add_member(json, "state", json_string(state_name(worst)));
    add_member(json, "duration", seconds_json(rule.pending_for));
    add_member(json, "keepFiringFor", seconds_json(rule.keep_firing_for));
    add_member(json, "annotations", labels_json(sources_of(rule.annotations)));
    add_member(json, "alerts", json_array(alerts));
    return json;
}

std::string success_json(std::string_view name, const std::vector<std::string>& list) {
    return json_object(
        {{"status", json_string("success")}, {"data", json_object({{name, json_array(list)}})}});
}

}  // namespace

Result<void> check_parameters(const Parameters& parameters) {
    const auto is_one_of = [&parameters](const char* name, const char* one, const char* other) {
        return allows(parameters, name, one) || allows(parameters, name, other);
    };
    if (!is_one_of("type", "alert", "record")) {
        return unexpected<std::string>("type must be alert or record");
    }
    if (!is_one_of("exclude_alerts", "true", "false")) {
        return unexpected<std::string>("exclude_alerts must be true or false");
    }
    if (!allows(parameters, "match[]", "")) {
        return unexpected<std::string>(
            "match[] is not supported; filter by rule_name[], rule_group[] or file[]");
    }
    return {};
}

std::string rules_json(const RuleSet& rules, const Parameters& parameters) {
    const bool has_alerts = allows(parameters, "exclude_alerts", "false");
    std::vector<std::string> groups;
    for (const GroupState& state : rules) {
        const Group& group = *state.group;
        if (!allows(parameters, "rule_group[]", group.name)) continue;
        if (!allows(parameters, "file[]", group.file)) continue;
        std::vector<std::string> listed;
        Duration took;
        Timestamp evaluated_at = kNoTimestamp;
        for (const GroupState::Entry& entry : state.rules) {
            took = took + entry.took;
            evaluated_at = std::max(evaluated_at, entry.state->evaluated_at());
            const Rule& rule = entry.state->rule();
            if (!allows(parameters, "rule_name[]", rule.name)) continue;
            if (!allows(parameters, "type", rule.is_alert ? "alert" : "record")) continue;
            listed.push_back(rule_json(entry, has_alerts));
        }
        if (listed.empty()) continue;
        groups.push_back(json_object({{"name", json_string(group.name)},
                                      {"file", json_string(group.file)},
                                      {"rules", json_array(listed)},
                                      {"interval", seconds_json(group.interval)},
                                      {"limit", std::to_string(group.limit)},
                                      {"evaluationTime", seconds_json(took)},
                                      {"lastEvaluation", time_json(evaluated_at)}}));
    }
    return success_json("groups", groups);
}

std::string alerts_json(const RuleSet& rules) {
    std::vector<std::string> alerts;
    for (const GroupState& group : rules) {
        for (const GroupState::Entry& entry : group.rules) add_alerts(*entry.state, alerts);
    }
    return success_json("alerts", alerts);
}

}  // namespace dlog::alerting
