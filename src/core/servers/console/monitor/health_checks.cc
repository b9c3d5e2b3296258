#include "console/monitor/health_checks.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "base/ascii.h"
#include "base/decimal.h"
#include "base/text.h"
#include "schema/live.h"

namespace dlog::monitor {

namespace {

using Level = Problem::Level;

constexpr std::size_t kGroupsMax = 3;
/// The fractions of free disk space below which a warning and a fault are reported.
constexpr double kLittleRoom = 0.10;
constexpr double kNoRoom = 0.02;
constexpr std::string_view kStatus = "dlog cluster status";

/// Quotes a name as a shell argument. Group names are untrusted: any user with read access can
/// choose one.
std::string argument(std::string_view name) {
    const std::string shown = printable(name);
    const auto is_plain = [](char c) {
        return is_alphanumeric(c) || c == '.' || c == '_' || c == '-';
    };
    const std::string before = name.starts_with('-') ? "-- " : "";
    if (!shown.empty() && std::ranges::all_of(shown, is_plain)) return before + shown;
    std::string quoted = "'";
    // Within single quotes, shells disagree only about the backslash.
    for (const char c : shown)
        quoted += c == '\'' ? R"('\'')" : c == '\\' ? R"('\\')" : std::string(1, c);
    return before + quoted + '\'';
}

void check_node(const NodeSnapshot& node, bool sees_disk, std::vector<Problem>& problems) {
    const std::string id = std::to_string(node.id.value);
    const auto add = [&](Level level, std::string text) {
        problems.push_back({level, std::move(text), std::string(kStatus)});
    };
    if (node.is_heard == false)
        add(Level::kFault, "Node " + id + " at " + node.address + " is unreachable.");
    if (!sees_disk) return;
    if (node.corrupt_ranges > 0) {
        add(Level::kWarning, "Node " + id + " has found disk corruption in " +
                                 plural(static_cast<std::size_t>(node.corrupt_ranges), "place") +
                                 " since startup. See its log for details.");
    }
    if (node.total_bytes <= 0 || node.free_bytes < 0) return;
    const double free =
        static_cast<double>(node.free_bytes) / static_cast<double>(node.total_bytes);
    if (free >= kLittleRoom) return;
    add(free < kNoRoom ? Level::kFault : Level::kWarning,
        "The disk of node " + id + " is " + decimal(100 - free * 100, 0) + " % full.");
}

/// One problem covers all affected partitions. The two strings are the singular and plural endings
/// of its message.
struct PartitionCheck {
    Level level;
    bool (*is_affected)(const PartitionSnapshot&);
    std::string_view of_one;
    std::string_view of_several;
    std::string_view command = "dlog topic describe ";
};

constexpr PartitionCheck kPartitionChecks[] = {
    {Level::kFault, [](const PartitionSnapshot& one) { return one.leader == kNoLeader; },
     "has no leader and is offline.", "have no leader and are offline."},
    {Level::kWarning, [](const PartitionSnapshot& one) { return one.lacks_replicas; },
     "is under-replicated.", "are under-replicated."},
    {Level::kWarning, [](const PartitionSnapshot& one) { return one.has_tier_problem; },
     "has failing or delayed tiered storage.", "have failing or delayed tiered storage.",
     "dlog tier status "}};

void check_partitions(const Snapshot& look, const std::vector<bool>& is_seen,
                      const PartitionCheck& check, std::vector<Problem>& problems) {
    if (std::ranges::none_of(*look.partitions, check.is_affected)) return;
    const Topic* first = nullptr;
    std::size_t topics = 0;
    std::size_t partitions = 0;
    for (std::size_t i = 0; i < is_seen.size(); ++i) {
        const Topic& topic = look.topics->all()[i];
        const auto count =
            is_seen[i] ? std::ranges::count_if(look.partitions_of(topic), check.is_affected) : 0;
        if (count == 0) continue;
        if (topics++ == 0) first = &topic;
        partitions += static_cast<std::size_t>(count);
    }
    if (first == nullptr) return;
    const std::string others = topics == 1 ? "" : " and " + plural(topics - 1, "other topic");
    problems.push_back({check.level,
                        plural(partitions, "partition") + " of " + first->name + others + ' ' +
                            std::string(partitions == 1 ? check.of_one : check.of_several),
                        std::string(check.command) + argument(first->name)});
}

void check_views(const Snapshot& look, const std::vector<bool>& is_seen,
                 std::vector<Problem>& problems) {
    const Topic* first = nullptr;
    std::size_t count = 0;
    for (std::size_t i = 0; i < is_seen.size(); ++i) {
        const Topic& topic = look.topics->all()[i];
        const bool is_live = is_seen[i] && topic.model.starts_with("live");
        if (is_live && topic.settings->contains(schema::kLiveErrorSetting) && count++ == 0)
            first = &topic;
    }
    if (first == nullptr) return;
    const std::string others = count == 1 ? " has" : " and " + plural(count - 1, "other") + " have";
    problems.push_back({Level::kFault, "The live view " + first->name + others + " stopped.",
                        "dlog view describe " + argument(first->name)});
}

void check_groups(const Report& report, std::vector<Problem>& problems) {
    std::vector<GroupRow> behind;
    std::ranges::copy_if(report.groups, std::back_inserter(behind), &GroupRow::falls_behind);
    sort_by_lag(behind);
    for (std::size_t i = 0; i < std::min(behind.size(), kGroupsMax); ++i) {
        const GroupRow& group = behind[i];
        const std::string pace = group.records_out > 0
                                     ? "it consumes " + decimal(group.records_out, 0) + " of " +
                                           decimal(group.records_out + group.lag_change, 0) +
                                           " records per second."
                                     : "it has members but commits no offsets.";
        problems.push_back(
            {Level::kWarning,
             "Consumer group " + printable(group.id.substr(0, 200)) + " is falling behind: " + pace,
             "dlog group describe " + argument(group.id)});
    }
    if (behind.size() <= kGroupsMax) return;
    problems.push_back({Level::kWarning,
                        "In total, " + plural(behind.size(), "group") + " are falling behind.",
                        "dlog top"});
}

}  // namespace

std::vector<Problem> find_problems(const Snapshot& look, const Report& report,
                                   VisibleScope& scope) {
    std::vector<Problem> problems;
    for (const NodeSnapshot& node : look.nodes) check_node(node, scope.sees_nodes(), problems);
    for (const PartitionCheck& check : kPartitionChecks)
        check_partitions(look, scope.topics_of(look), check, problems);
    for (const std::string& complaint : look.complaints)
        problems.push_back({Level::kWarning, complaint, std::string(kStatus)});
    if (!look.own_fault.empty())
        problems.push_back({Level::kFault, look.own_fault, std::string(kStatus)});
    if (look.lacks_site_lease) {
        problems.push_back({Level::kFault,
                            "This node rejects writes for lack of a site lease. The standby "
                            "cluster may have taken over.",
                            "dlog mirror status --from SOURCE --to STANDBY"});
    }
    // The error itself may name topics that the user may not see.
    if (look.has_backup_problem && scope.sees_nodes()) {
        problems.push_back({look.is_backup_overdue ? Level::kFault : Level::kWarning,
                            look.is_backup_overdue ? "A scheduled backup is overdue."
                                                   : "Scheduled backups have an error.",
                            "dlog backup status"});
    }
    check_views(look, scope.topics_of(look), problems);
    check_groups(report, problems);
    std::vector<Problem> sorted;
    for (const Level level : {Level::kFault, Level::kWarning}) {
        std::ranges::copy_if(problems, std::back_inserter(sorted),
                             [&](const Problem& one) { return one.level == level; });
    }
    return sorted;
}

}  // namespace dlog::monitor
