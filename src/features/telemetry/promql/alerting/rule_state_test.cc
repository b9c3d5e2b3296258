#include "telemetry/promql/alerting/rule_state.h"

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/result.h"
#include "telemetry/promql/alerting/rule_set.h"
#include "telemetry/promql/alerting/testing_rules.h"

namespace dlog::alerting {
namespace {

using testing::at;
using testing::group_of;

/// Returns one element per letter, with the letter as its `node` label.
Vector nodes(const std::string& letters) {
    Vector result;
    for (const char c : letters) result.push_back({{{"__name__", "up"}, {"node", {c}}}, 2});
    return result;
}

/// Formats notices as "+a -b": the alert for a is firing, and the alert for b is resolved.
std::string told(const std::vector<Notice>& notices) {
    return joined(notices, " ", [](const Notice& one) {
        return (one.is_resolved ? "-" : "+") + one.labels.at("node");
    });
}

/// "a:pending b:firing"
std::string states(const RuleState& state) {
    return joined(state.alerts(), " ", [](const auto& one) {
        return one.first.at("node") + ':' + std::string(state_name(one.second.state));
    });
}

std::string samples(const Effects& effects) {
    return joined(effects.samples, " ", [](RuleSample one) {
        const std::string name = one.labels.extract(kNameLabel).mapped();
        one.labels.erase(kAlertNameLabel);
        return name + labels_json(one.labels) + '=' +
               (one.value ? std::to_string(static_cast<long>(*one.value)) : "stale");
    });
}

TEST_CASE("an alert is pending, fires after `for`, and is resolved; its series follow") {
    RuleState state(group_of("{alert: A, expr: up, for: 30s}", "query_offset: 5s,"), 0);
    Effects effects = state.step(at(0), nodes("a"), {});
    CHECK(effects.sample_time == at(-5));
    CHECK(samples(effects) == R"(ALERTS{"alertstate":"pending","node":"a"}=1 )"
                              R"(ALERTS_FOR_STATE{"node":"a"}=1800000000)");
    CHECK(told(state.step(at(29), nodes("a"), {}).for_alertmanager) == "");
    effects = state.step(at(30), nodes("a"), {});
    CHECK(samples(effects) == R"(ALERTS{"alertstate":"firing","node":"a"}=1 )"
                              R"(ALERTS_FOR_STATE{"node":"a"}=1800000000 )"
                              R"(ALERTS{"alertstate":"pending","node":"a"}=stale)");
    CHECK(told(effects.for_webhooks) == "+a");
    CHECK(effects.for_alertmanager.at(0).starts_at == at(30));
    CHECK(effects.for_alertmanager.at(0).ends_at == at(270));
    effects = state.step(at(40), nodes(""), {});
    CHECK(samples(effects) == R"(ALERTS{"alertstate":"firing","node":"a"}=stale )"
                              R"(ALERTS_FOR_STATE{"node":"a"}=stale)");
    CHECK(told(effects.for_webhooks) == "-a");
    CHECK(effects.for_alertmanager.at(0).ends_at == at(40));
    CHECK(samples(state.step(at(50), nodes(""), {})) == "");
}

TEST_CASE("a pending alert that goes away is told to nobody, and its time begins anew") {
    RuleState state(group_of("{alert: A, expr: up, for: 30s}"), 0);
    (void)state.step(at(0), nodes("a"), {});
    const Effects effects = state.step(at(10), nodes(""), {});
    CHECK(told(effects.for_alertmanager) + told(effects.for_webhooks) + states(state) == "");
    (void)state.step(at(20), nodes("a"), {});
    (void)state.step(at(40), nodes("a"), {});
    CHECK(states(state) == "a:pending");
}

TEST_CASE("keep_firing_for counts from the last time that the condition ceased") {
    RuleState state(group_of("{alert: A, expr: up, keep_firing_for: 20s}"), 0);
    for (const int second : {0, 10, 20, 30, 49}) {
        (void)state.step(at(second), nodes(second == 0 || second == 20 ? "a" : ""), {});
        CHECK(states(state) == "a:firing");
    }
    CHECK(told(state.step(at(50), nodes(""), {}).for_webhooks) == "-a");
}

TEST_CASE("Alertmanager hears each minute, and webhooks at changes and every four hours") {
    RuleState state(group_of("{alert: A, expr: up}"), 0);
    const auto step = [&state](int second, const char* letters) {
        const Effects effects = state.step(at(second), nodes(letters), {});
        return told(effects.for_alertmanager) + " | " + told(effects.for_webhooks);
    };
    CHECK(step(0, "a") == "+a | +a");
    CHECK(step(10, "a") == " | ");
    CHECK(step(20, "ab") == "+b | +a +b");
    CHECK(step(60, "ab") == "+a | ");
    CHECK(step(70, "b") == "-a | -a +b");
    CHECK(step(130, "b") == "-a +b | ");
    CHECK(step(1'000, "b") == "-a +b | ");
    CHECK(step(1'100, "b") == "+b | ");
    CHECK(step(70 + 4 * 3'600, "b") == "+b | +b");
}

TEST_CASE("labels and annotations are expanded, and external labels yield to the alert's own") {
    RuleState state(group_of("{alert: A, expr: up, labels: {was: '{{ $labels.__name__ }}', "
                             "gone: '{{ $labels.x }}'}, annotations: {v: '{{ $value }}'}}"),
                    0);
    const Effects effects = state.step(at(0), nodes("a"), {{{"node", "x"}, {"site", "east"}}, ""});
    const Notice& notice = effects.for_webhooks.at(0);
    CHECK(labels_json(notice.labels) == R"({"alertname":"A","node":"a","site":"east","was":"up"})");
    CHECK(notice.annotations.at("v") == "2");
    CHECK_FALSE(samples(effects).contains("east"));
}

TEST_CASE("an evaluation that fails resolves nothing, and Alertmanager still hears") {
    RuleState state(group_of("{alert: A, expr: up}"), 0);
    (void)state.step(at(0), nodes("a"), {});
    const Effects effects = state.step(at(60), unexpected<std::string>("no engine"), {});
    CHECK(told(effects.for_alertmanager) + samples(effects) == "+a");
    CHECK(state.error() == "no engine");
    (void)state.step(at(70), nodes("bb"), {});
    CHECK(state.error().contains("same labels"));
    CHECK(states(state) == "a:firing");
    (void)state.step(at(80), nodes("a"), {});
    CHECK(state.error().empty());
}

TEST_CASE("a rule over its limit loses all alerts, and only known ones are told as resolved") {
    RuleState state(group_of("{alert: A, expr: up}", "limit: 2,"), 0);
    (void)state.step(at(0), nodes("ab"), {});
    CHECK(told(state.step(at(10), nodes("abc"), {}).for_webhooks) == "-a -b");
    CHECK(state.error() == "exceeded limit of 2 with 3 alerts");
    CHECK(told(state.step(at(20), nodes("abc"), {}).for_webhooks) == "");
}

TEST_CASE("a recording rule renames its series, and ends those that go") {
    RuleState state(group_of("{record: r, expr: up, labels: {k: v}}", "limit: 2,"), 0);
    CHECK(samples(state.step(at(0), nodes("a"), {})) == R"(r{"k":"v","node":"a"}=2)");
    CHECK(samples(state.step(at(1), nodes("abc"), {})) == "");
    CHECK(samples(state.step(at(2), nodes("aa"), {})) == "");
    CHECK(samples(state.step(at(3), nodes("b"), {})) ==
          R"(r{"k":"v","node":"b"}=2 r{"k":"v","node":"a"}=stale)");
}

TEST_CASE("a reload keeps the alerts of rules that stay, and the others can be resolved") {
    RuleSet old = reload({}, {group_of("{alert: A, expr: x}, {alert: A, expr: y}, "
                                       "{alert: B, expr: x}, {alert: C, expr: x}")})
                      .rules;
    char letter = 'a';
    for (auto& entry : old[0].rules) {
        const auto state = std::make_shared<RuleState>(*entry.state);
        (void)state->step(at(0), nodes({letter++}), {});
        entry.state = state;
    }
    const Reloaded next =
        reload(old, {group_of("{alert: A, expr: z}, {alert: A, expr: x}"),
                     group_of("{alert: B, expr: x}, {alert: C, expr: x, labels: {k: v}}")});
    CHECK(states(*next.rules[0].rules[0].state) == "b:firing");
    CHECK(next.rules[0].rules[0].state->rule().query == "z");
    CHECK(states(*next.rules[0].rules[1].state) == "a:firing");
    CHECK(states(*next.rules[1].rules[0].state) == "c:firing");
    CHECK(states(*next.rules[1].rules[1].state) == "");
    REQUIRE(next.removed.size() == 1);
    const Effects effects = RuleState(*next.removed[0]).retire(at(5), {});
    CHECK(told(effects.for_webhooks) == "-d");
    CHECK(samples(effects).ends_with("=stale"));
}

TEST_CASE("alerts are restored to their own rules, and an outage does not count for `for`") {
    const RuleSet fresh = reload({}, {group_of("{alert: A, expr: up, for: 100s}, "
                                               "{alert: A, expr: up, labels: {k: v}}")})
                              .rules;
    Vector active_at;
    Vector seen_at;
    const auto save = [&](Labels labels, const char* state, double active) {
        labels.emplace(kAlertNameLabel, "A");
        active_at.push_back({labels, 1'800'000'000 + active});
        labels[kAlertStateLabel] = state;
        seen_at.push_back({labels, 1'800'000'200});
    };
    save({{"node", "a"}}, "firing", 0);
    save({{"node", "b"}}, "pending", 130);
    save({{"node", "c"}}, "firing", 0);
    save({{"node", "d"}, {"k", "v"}}, "firing", 0);
    save({{"node", "e"}, {"alertname", "Gone"}}, "firing", 0);
    save({{"node", "f"}}, "firing", 1e300);
    const RuleSet rules = restored(fresh, active_at, seen_at, at(1'000), {});
    CHECK(states(*rules[0].rules[1].state) == "d:firing");
    RuleState state = *rules[0].rules[0].state;
    // Senders have not resumed delivering samples yet.
    const Effects effects = state.step(at(1'000), nodes(""), {});
    CHECK(told(effects.for_webhooks) == "+a +c");
    CHECK(effects.for_webhooks[0].starts_at == at(100));
    (void)state.step(at(1'029), nodes("ab"), {});
    CHECK(states(state) == "a:firing b:pending c:firing");
    CHECK(told(state.step(at(1'030), nodes("ab"), {}).for_webhooks) == "+a +b +c");
    CHECK(told(state.step(at(1'120), nodes("ab"), {}).for_webhooks) == "+a +b -c");
    CHECK(restore_time({}, at(0)) == std::nullopt);
    CHECK(restore_time({{{}, 1'800'000'000}}, at(100)) == at(100));
    CHECK(restore_time({{{}, 1'800'000'000}}, at(3'000)) == at(240));
}

TEST_CASE("the answer of a query is a vector, a scalar or an error") {
    const auto data = [](const std::string& type, const std::string& result) {
        return parse_query_response(R"({"data":{"resultType":")" + type + R"(","result":)" +
                                    result + "}}");
    };
    const auto vector = data("vector", R"([{"metric":{"a":"b"},"value":[1,"+Inf"]}])");
    CHECK(vector->at(0).labels.at("a") == "b");
    CHECK(vector->at(0).value > 1e308);
    CHECK(data("scalar", R"([1,"2.5"])")->at(0).value == 2.5);
    CHECK_FALSE(data("matrix", "[]"));
    CHECK_FALSE(data("vector", R"([{"metric":{"a":1},"value":[1,"1"]}])"));
    CHECK_FALSE(data("vector", "[3]"));
    CHECK_FALSE(parse_query_response("{"));
    CHECK(parse_query_response(R"({"status":"error","error":"why"})").error() == "why");
}

}  // namespace
}  // namespace dlog::alerting
