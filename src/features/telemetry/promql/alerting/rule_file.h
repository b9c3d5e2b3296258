/// Parses rule files in Prometheus' format
/// (prometheus.io/docs/prometheus/latest/configuration/recording_rules).
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "telemetry/promql/alerting/labels.h"
#include "telemetry/promql/template/template.h"

namespace dlog::alerting {

using gotemplate::Template;
using Templates = std::map<std::string, Template>;

struct Rule {
    /// False for a recording rule, which has only a name, a query and constant labels.
    bool is_alert = false;
    std::string name;
    std::string query;
    Duration pending_for = {};  ///< `for`
    Duration keep_firing_for = {};
    /// Includes the labels inherited from the group.
    Templates labels = {};
    Templates annotations = {};
};

/// A group's rules are evaluated sequentially, with the same evaluation timestamp.
struct Group {
    std::string file;
    std::string name;
    Duration interval = seconds(60);
    Duration query_offset = {};
    /// Maximum number of alerts or series per rule; 0 if the file sets no limit.
    std::size_t limit = 0;
    std::vector<Rule> rules = {};
};
using GroupPtr = std::shared_ptr<const Group>;

/// The error has one line "FILE:LINE: reason" per invalid group or rule, up to 20.
[[nodiscard]] Result<std::vector<GroupPtr>> parse_rule_file(const std::string& file,
                                                            std::string_view text);

/// Returns the source text of each template.
[[nodiscard]] Labels sources_of(const Templates& templates);

/// The file name that selects `builtin_rules`.
inline constexpr std::string_view kBuiltinFile = "builtin";
/// The text of deploy/alerts.yml.
[[nodiscard]] std::string_view builtin_rules();

}  // namespace dlog::alerting
