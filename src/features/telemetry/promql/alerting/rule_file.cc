#include "telemetry/promql/alerting/rule_file.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/joined.h"
#include "base/parse_number.h"
#include "base/result.h"
#include "base/text.h"
#include "base/trim.h"
#include "telemetry/promql/alerting/yaml_tree.h"
#include "telemetry/promql/parser.h"
#include "telemetry/promql/text.h"

namespace dlog::alerting {

namespace {

constexpr std::size_t kMistakesMax = 20;
constexpr std::size_t kGroupsMax = 1'000;
constexpr std::size_t kRulesMax = 10'000;
constexpr std::size_t kLabelsMax = 64;
constexpr Duration kIntervalMin = milliseconds(100);
constexpr Duration kSpanMax = seconds(365 * 86'400);

std::unexpected<YamlError> mistake_at(std::size_t line, std::string text) {
    return unexpected(YamlError{line, std::move(text)});
}

/// Returns null if the member is absent or its value is null.
const YamlMember* find(const YamlNode& map, std::string_view name) {
    const auto found = std::ranges::find(map.members, name, &YamlMember::name);
    return found == map.members.end() || found->value->kind == YamlNode::Kind::kNull ? nullptr
                                                                                     : &*found;
}

Read<void> check_fields(const YamlNode& map, const std::string& what,
                        const std::vector<std::string_view>& known) {
    const std::string all = what + " must be a map with the fields " + joined(known);
    if (map.kind != YamlNode::Kind::kMap) return mistake_at(map.line, all);
    for (const YamlMember& member : map.members) {
        if (std::ranges::count(known, member.name) > 0) continue;
        return mistake_at(member.line, member.name + " is unknown: " + all);
    }
    return {};
}

Read<std::string> text_in(const YamlMember& member) {
    if (member.value->kind <= YamlNode::Kind::kText) return member.value->text;
    return mistake_at(member.line, member.name + " must be a string; quote it if it has {{");
}

Read<std::string> required_text(const YamlNode& map, const std::string& name) {
    const YamlMember* const member = find(map, name);
    if (member == nullptr) return mistake_at(map.line, name + " is missing");
    DLOG_TRY_ASSIGN(std::string text, text_in(*member));
    if (trim(text).empty()) return mistake_at(member->line, name + " is empty");
    return text;
}

Read<std::vector<YamlPtr>> list_in(const YamlNode& map, const std::string& name) {
    const YamlMember* const member = find(map, name);
    if (member == nullptr) return {};
    if (member->value->kind != YamlNode::Kind::kList)
        return mistake_at(member->line, name + " must be a list");
    return member->value->items;
}

/// Returns 0 if there is no such member.
Read<Duration> duration_in(const YamlNode& map, const std::string& name) {
    const YamlMember* const member = find(map, name);
    if (member == nullptr) return Duration{};
    DLOG_TRY_ASSIGN(const std::string text, text_in(*member));
    if (const auto ms = promql::parse_duration(text)) return milliseconds(*ms);
    return mistake_at(member->line, name + " must be a duration such as 30s or 1h30m, not " + text);
}

/// `field` is "labels" or "annotations".
Read<Templates> templates_in(const YamlNode& map, const std::string& field, bool are_constant) {
    const YamlMember* const member = find(map, field);
    if (member == nullptr) return {};
    if (member->value->kind != YamlNode::Kind::kMap || member->value->members.size() > kLabelsMax) {
        return mistake_at(member->line, field + " must be a map of at most 64 entries");
    }
    Templates templates;
    for (const YamlMember& one : member->value->members) {
        if (one.name.empty() || one.name == kNameLabel) {
            return mistake_at(one.line, '"' + one.name + "\" is not a valid name in " + field);
        }
        DLOG_TRY_ASSIGN(const std::string text, text_in(one));
        auto made = are_constant ? Template::constant(text) : Template::parse(text);
        if (!made)
            return mistake_at(one.line, "invalid template in " + one.name + ": " + made.error());
        templates.emplace(one.name, *std::move(made));
    }
    return templates;
}

Read<Rule> read_rule(const YamlNode& node, const YamlNode& group) {
    Rule rule{.is_alert = find(node, "record") == nullptr};
    if (rule.is_alert) {
        DLOG_TRY(
            check_fields(node, "an alerting rule",
                         {"alert", "expr", "for", "keep_firing_for", "labels", "annotations"}));
    } else {
        DLOG_TRY(check_fields(node, "a recording rule", {"record", "expr", "labels"}));
    }
    DLOG_TRY_ASSIGN(rule.name, required_text(node, rule.is_alert ? "alert" : "record"));
    if (!rule.is_alert && rule.name.find_first_of("{}") != std::string::npos) {
        return mistake_at(find(node, "record")->line, "record must be a valid metric name");
    }
    DLOG_TRY_ASSIGN(const std::string query, required_text(node, "expr"));
    rule.query = trim(query);
    if (const auto checked = promql::parse(rule.query); !checked) {
        return mistake_at(find(node, "expr")->line, "expr: " + checked.error());
    }
    DLOG_TRY_ASSIGN(rule.pending_for, duration_in(node, "for"));
    DLOG_TRY_ASSIGN(rule.keep_firing_for, duration_in(node, "keep_firing_for"));
    DLOG_TRY_ASSIGN(rule.annotations, templates_in(node, "annotations", false));
    DLOG_TRY_ASSIGN(rule.labels, templates_in(node, "labels", !rule.is_alert));
    DLOG_TRY_ASSIGN(Templates inherited, templates_in(group, "labels", !rule.is_alert));
    rule.labels.merge(inherited);
    return rule;
}

/// Parses all fields of a group except its rules.
Read<Group> read_group(const YamlNode& node) {
    DLOG_TRY(check_fields(node, "a group",
                          {"name", "interval", "query_offset", "limit", "labels", "rules"}));
    Group group;
    DLOG_TRY_ASSIGN(group.name, required_text(node, "name"));
    DLOG_TRY_ASSIGN(group.query_offset, duration_in(node, "query_offset"));
    DLOG_TRY_ASSIGN(const Duration interval, duration_in(node, "interval"));
    if (interval != Duration{}) group.interval = interval;
    if (group.interval < kIntervalMin || group.interval > kSpanMax) {
        return mistake_at(find(node, "interval")->line, "interval must be between 100ms and 1y");
    }
    if (group.query_offset > kSpanMax) {
        return mistake_at(find(node, "query_offset")->line, "query_offset must be at most 1y");
    }
    if (const YamlMember* const limit = find(node, "limit")) {
        if (!parse_into(limit->value->text, group.limit)) {
            return mistake_at(limit->line, "limit must be a non-negative integer");
        }
    }
    DLOG_TRY(templates_in(node, "labels", false));
    return group;
}

class FileReader {
  public:
    explicit FileReader(std::string file) : file_(std::move(file)) {}

    Result<std::vector<GroupPtr>> read(std::string_view text) {
        if (auto done = read_groups(text); !done) note(done.error());
        if (!mistakes_.empty()) return unexpected(joined(mistakes_, "\n"));
        return std::move(groups_);
    }

  private:
    void note(const YamlError& mistake) {
        if (mistakes_.size() == kMistakesMax) return;
        mistakes_.push_back(printable(file_ + ':' + std::to_string(mistake.line) + ": " +
                                      mistake.text.substr(0, 600)));
    }

    Read<void> read_groups(std::string_view text) {
        DLOG_TRY_ASSIGN(const YamlPtr root, parse_yaml(text));
        if (root->kind == YamlNode::Kind::kNull) return {};
        DLOG_TRY(check_fields(*root, "a file", {"groups"}));
        DLOG_TRY_ASSIGN(const auto nodes, list_in(*root, "groups"));
        if (nodes.size() > kGroupsMax) return mistake_at(root->line, "too many groups (max 1000)");
        for (const YamlPtr& node : nodes) {
            if (auto added = add_group(*node); !added) note(added.error());
        }
        return {};
    }

    Read<void> add_group(const YamlNode& node) {
        DLOG_TRY_ASSIGN(Group group, read_group(node));
        group.file = file_;
        if (!names_.insert(group.name).second) {
            return mistake_at(node.line, "the group " + group.name + " is defined twice");
        }
        DLOG_TRY_ASSIGN(const auto nodes, list_in(node, "rules"));
        rule_count_ += nodes.size();
        if (rule_count_ > kRulesMax) return mistake_at(node.line, "too many rules (max 10000)");
        // Each rule gets a copy of the group's labels.
        if (const YamlMember* const labels = find(node, "labels")) {
            inherited_bytes_ += labels->value->expanded_bytes * nodes.size();
            if (inherited_bytes_ > 4 * kYamlBytesMax) {
                return mistake_at(labels->line, "group labels are too large for this many rules");
            }
        }
        for (const YamlPtr& one : nodes) {
            if (auto rule = read_rule(*one, node)) {
                group.rules.push_back(*std::move(rule));
            } else {
                note(rule.error());
            }
        }
        groups_.push_back(std::make_shared<const Group>(std::move(group)));
        return {};
    }

    const std::string file_;
    std::vector<GroupPtr> groups_;
    std::set<std::string> names_;
    std::size_t rule_count_ = 0;
    std::size_t inherited_bytes_ = 0;
    std::vector<std::string> mistakes_;
};

}  // namespace

Result<std::vector<GroupPtr>> parse_rule_file(const std::string& file, std::string_view text) {
    return FileReader(file).read(text);
}

Labels sources_of(const Templates& templates) {
    Labels sources;
    for (const auto& [name, one] : templates) sources.emplace(name, one.source());
    return sources;
}

}  // namespace dlog::alerting
