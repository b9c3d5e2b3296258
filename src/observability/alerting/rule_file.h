/// Files of rules in Prometheus' format
/// (prometheus.io/docs/prometheus/latest/configuration/recording_rules).
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "alerting/labels.h"
#include "alerting/template.h"
#include "base/time.h"

namespace dlog::alerting {

using Templates = std::map<std::string, Template>;

struct Rule {
    /// Otherwise it is a recording rule, which has only a name, a query and constant labels.
    bool is_alert = false;
    std::string name;
    std::string query;
    Duration pending_for = {};  ///< `for`
    Duration keep_firing_for = {};
    /// With those of its group.
    Templates labels = {};
    Templates annotations = {};
};

/// Rules that are evaluated one after the other, at the same time.
struct Group {
    std::string file;
    std::string name;
    Duration interval = seconds(60);
    Duration query_offset = {};
    /// How many alerts or series a rule may have; 0 if the file does not say.
    std::size_t limit = 0;
    std::vector<Rule> rules = {};
};
using GroupPtr = std::shared_ptr<const Group>;

/// The error has a line "FILE:LINE: reason" for each group or rule that is wrong, up to 20.
[[nodiscard]] Result<std::vector<GroupPtr>> parse_rule_file(const std::string& file,
                                                            std::string_view text);

/// The templates as they were written.
[[nodiscard]] Labels sources_of(const Templates& templates);

/// Stands for `builtin_rules` where a file is named.
inline constexpr std::string_view kBuiltinFile = "builtin";
/// The text of deploy/alerts.yml.
[[nodiscard]] std::string_view builtin_rules();

}  // namespace dlog::alerting
