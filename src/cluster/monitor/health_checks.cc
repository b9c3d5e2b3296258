#include "monitor/health_checks.h"

#include <algorithm>
#include <iterator>
#include <string_view>

#include "base/decimal.h"
#include "base/text.h"
#include "schema/live.h"

namespace dlog::monitor {

namespace {

using Level = Problem::Level;

constexpr std::size_t kGroupsMost = 3;
/// The free shares of a disk below which it is a problem.
constexpr double kLittleRoom = 0.10;
constexpr double kNoRoom = 0.02;
constexpr std::string_view kStatus = "dlog cluster status";

std::string counted(std::size_t count, std::string_view one) {
    return std::to_string(count) + ' ' + std::string(one) + (count == 1 ? "" : "s");
}

/// The name as the argument of a command. Anybody who may read can name a group.
std::string argument(std::string_view name) {
    const std::string shown = printable(name);
    const auto is_plain = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
               c == '.' || c == '_' || c == '-';
    };
    const std::string before = name.starts_with('-') ? "-- " : "";
    if (!shown.empty() && std::ranges::all_of(shown, is_plain)) return before + shown;
    std::string quoted = "'";
    // Within single quotes, shells disagree only about the backslash.
    for (const char c : shown)
        quoted += c == '\'' ? R"('\'')" : c == '\\' ? R"('\\')" : std::string(1, c);
    return before + quoted + '\'';
}

void check_node(const NodeLook& node, bool sees_disk, std::vector<Problem>& problems) {
    const std::string id = std::to_string(node.id.value);
    const auto add = [&](Level level, std::string text) {
        problems.push_back({level, std::move(text), std::string(kStatus)});
    };
    if (node.is_heard == false)
        add(Level::kFault, "Node " + id + " at " + node.address + " cannot be heard.");
    if (!sees_disk) return;
    if (node.damaged_ranges > 0) {
        add(Level::kWarning, "Node " + id + " has found damage on its disk, in " +
                                 counted(static_cast<std::size_t>(node.damaged_ranges), "place") +
                                 " since its start. Its log says where.");
    }
    if (node.total_bytes <= 0 || node.free_bytes < 0) return;
    const double free =
        static_cast<double>(node.free_bytes) / static_cast<double>(node.total_bytes);
    if (free >= kLittleRoom) return;
    add(free < kNoRoom ? Level::kFault : Level::kWarning,
        "The disk of node " + id + " is " + decimal(100 - free * 100, 0) + " % full.");
}

/// One problem stands for all partitions that are affected. The texts end its sentence.
struct PartitionCheck {
    Level level;
    bool (*is_affected)(const PartitionLook&);
    std::string_view of_one;
    std::string_view of_several;
};

constexpr PartitionCheck kPartitionChecks[] = {
    {Level::kFault, [](const PartitionLook& one) { return one.leader == kNoLeader; },
     "has no leader: nobody can write or read it.",
     "have no leader: nobody can write or read them."},
    {Level::kWarning, [](const PartitionLook& one) { return one.lacks_replicas; },
     "has fewer replicas in sync than it should.",
     "have fewer replicas in sync than they should."}};

void check_partitions(const Look& look, const std::vector<bool>& is_seen,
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
    const std::string others = topics == 1 ? "" : " and " + counted(topics - 1, "other topic");
    problems.push_back({check.level,
                        counted(partitions, "partition") + " of " + first->name + others + ' ' +
                            std::string(partitions == 1 ? check.of_one : check.of_several),
                        "dlog topic describe " + argument(first->name)});
}

void check_views(const Look& look, const std::vector<bool>& is_seen,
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
    const std::string others =
        count == 1 ? " has" : " and " + counted(count - 1, "other") + " have";
    problems.push_back({Level::kFault, "The live view " + first->name + others + " stopped.",
                        "dlog view describe " + argument(first->name)});
}

void check_groups(const Report& report, std::vector<Problem>& problems) {
    std::vector<GroupRow> behind;
    std::ranges::copy_if(report.groups, std::back_inserter(behind), &GroupRow::falls_behind);
    sort_by_lag(behind);
    for (std::size_t i = 0; i < std::min(behind.size(), kGroupsMost); ++i) {
        const GroupRow& group = behind[i];
        const std::string pace = group.records_out > 0
                                     ? "it reads " + decimal(group.records_out, 0) + " of " +
                                           decimal(group.records_out + group.lag_change, 0) +
                                           " records a second."
                                     : "it has members, but commits nothing.";
        problems.push_back(
            {Level::kWarning,
             "The group " + printable(group.id.substr(0, 200)) + " falls behind: " + pace,
             "dlog group describe " + argument(group.id)});
    }
    if (behind.size() <= kGroupsMost) return;
    problems.push_back({Level::kWarning,
                        "In all, " + counted(behind.size(), "group") + " fall behind.",
                        "dlog top"});
}

}  // namespace

std::vector<Problem> find_problems(const Look& look, const Report& report, Sight& sight) {
    std::vector<Problem> problems;
    for (const NodeLook& node : look.nodes) check_node(node, sight.sees_nodes(), problems);
    for (const PartitionCheck& check : kPartitionChecks)
        check_partitions(look, sight.topics_of(look), check, problems);
    for (const std::string& complaint : look.complaints)
        problems.push_back({Level::kWarning, complaint, std::string(kStatus)});
    check_views(look, sight.topics_of(look), problems);
    check_groups(report, problems);
    std::vector<Problem> sorted;
    for (const Level level : {Level::kFault, Level::kWarning}) {
        std::ranges::copy_if(problems, std::back_inserter(sorted),
                             [&](const Problem& one) { return one.level == level; });
    }
    return sorted;
}

}  // namespace dlog::monitor
