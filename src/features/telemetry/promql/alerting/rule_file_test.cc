#include "telemetry/promql/alerting/rule_file.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "telemetry/promql/alerting/testing_rules.h"

namespace dlog::alerting {
namespace {

std::string error_of(const std::string& text) {
    const auto groups = parse_rule_file("f", text);
    return groups ? "" : groups.error();
}

TEST_CASE("a file is read with all its fields, its aliases and its merges") {
    const auto groups = testing::groups_in(R"(
groups:
- name: shop
  interval: 15s
  query_offset: 1m
  limit: 7
  labels: &team {team: web, severity: info}
  rules:
  - alert: Slow
    expr: |
      latency > 1
    for: 1h30m
    keep_firing_for: 5m
    labels: {severity: page, code: 500}
    annotations:
      <<: *team
      team: "{{ $labels.team }}"
  - record: job:up:sum
    expr: sum(up)
    labels: {kept: "{{ as it is"}
- name: empty
)");
    REQUIRE(groups.size() == 2);
    const Group& shop = *groups[0];
    CHECK(shop.interval == seconds(15));
    CHECK(shop.query_offset == seconds(60));
    CHECK(shop.limit == 7);
    const Rule& slow = shop.rules.at(0);
    CHECK(slow.query == "latency > 1");
    CHECK(slow.pending_for == seconds(5'400));
    CHECK(slow.keep_firing_for == seconds(300));
    CHECK(labels_json(sources_of(slow.labels)) ==
          R"({"code":"500","severity":"page","team":"web"})");
    CHECK(labels_json(sources_of(slow.annotations)) ==
          R"({"severity":"info","team":"{{ $labels.team }}"})");
    CHECK_FALSE(shop.rules.at(1).is_alert);
    CHECK(shop.rules.at(1).labels.at("kept").is_constant());
    CHECK(groups[1]->interval == seconds(60));
    CHECK(testing::groups_in("").empty());
    CHECK(testing::groups_in("# nothing yet\ngroups:\n").empty());
    CHECK_FALSE(testing::groups_in(std::string(builtin_rules())).empty());
}

TEST_CASE("a mistake is told with its file and line") {
    const std::string group = "groups:\n- name: g\n";
    const std::string rule = group + "  rules:\n  - alert: A\n    expr: up\n";
    const std::pair<std::string, const char*> kCases[] = {
        {"rules: []", "f:1: rules is unknown"},
        {"groups: 3", "f:1: groups must be a list"},
        {"groups: []\n---\ngroups: []", "f:2: only one document"},
        {"groups:\n- *nothing", "f:2: anchor &nothing is not"},
        {"groups:\n\n- \xff", "f:3: invalid YAML"},
        {group + "\tlimit: 1", "f:3: invalid YAML"},
        {group + "- name: g", "f:3: the group g is defined twice"},
        {group + "  limit: -1", "f:3: limit must be"},
        {group + "  interval: 1ms", "f:3: interval must be"},
        {group + "  rules:\n  - expr: up", "f:4: alert is missing"},
        {group + "  rules:\n  - alert: A\n    expr: sum(", "f:5: expr: "},
        {group + "  rules:\n  - {record: a, expr: up, for: 1m}", "f:4: for is unknown"},
        {group + "  rules:\n  - {record: 'a{b}', expr: up}", "f:4: record must be"},
        {rule + "    expr: up", "f:6: expr is defined twice"},
        {rule + "    for: 5", "f:6: for must be a duration"},
        {rule + "    labels: {__name__: a}", "f:6: \"__name__\" is not a valid"},
        {rule + "    labels:\n      a: {{ $value }}", "f:7: expected a key"},
        {rule + "    annotations:\n      a: '{{ query \"up\" }}'",
         "f:7: invalid template in a: query is"},
    };
    for (const auto& [text, beginning] : kCases) {
        const std::string error = error_of(text);
        CHECK_MESSAGE(error.starts_with(beginning), error);
    }
    CHECK(error_of(rule + "    fro: 1m\n  - alert: B\n").ends_with("\nf:7: expr is missing"));
}

TEST_CASE("aliases and nesting cannot make a file huge") {
    std::string wide = "a0: &a0 [x, x]\n";
    std::string deep = wide;
    for (int i = 1; i < 40; ++i) {
        const std::string head = "a" + std::to_string(i) + ": &a" + std::to_string(i) + " [";
        const std::string last = "*a" + std::to_string(i - 1) + ", ";
        wide += head + last + last + last + last + last + "]\n";
        deep += head + last + "]\n";
    }
    CHECK(error_of(wide).contains("too large"));
    CHECK(error_of(deep).contains("too deeply"));
    CHECK(error_of(std::string(100'000, '[')).contains("too deeply"));
}

}  // namespace
}  // namespace dlog::alerting
