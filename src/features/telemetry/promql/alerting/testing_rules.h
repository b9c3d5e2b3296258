/// Rules for tests.
#pragma once

#include <doctest/doctest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "telemetry/promql/alerting/rule_file.h"

namespace dlog::alerting::testing {

inline std::vector<GroupPtr> groups_in(const std::string& text) {
    auto groups = parse_rule_file("rules.yml", text);
    REQUIRE_MESSAGE(groups.has_value(), groups.error());
    return *groups;
}

/// One group. `rules` are maps in YAML's flow style, and `fields` end with a comma.
inline GroupPtr group_of(const std::string& rules, const std::string& fields = "") {
    return groups_in("groups: [{name: g, " + fields + " rules: [" + rules + "]}]").at(0);
}

/// Returns the time `second` seconds after 2027-01-15T08:00:00Z.
inline Timestamp at(std::int64_t second) {
    return {(1'800'000'000 + second) * 1'000};
}

}  // namespace dlog::alerting::testing
