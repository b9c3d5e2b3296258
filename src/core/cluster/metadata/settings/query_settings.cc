#include "metadata/settings/query_settings.h"

#include <algorithm>
#include <string_view>

#include "access/caller_text.h"
#include "base/lookup.h"
#include "cel/rules/topic_rules.h"
#include "metadata/mirror_source.h"
#include "metadata/value_rules.h"
#include "schema/columns.h"
#include "schema/live.h"

namespace dlog::metadata {

namespace {

/// The author may have further claims, which only conditions that are newer than the view read.
/// A view that was created with a delegation token has unknown groups, while its owner may have
/// none.
bool is_stored_owner(const Author& author, std::string_view stored) {
    if (author.user == stored) return true;
    auto now = access::parse_caller(author.user);
    auto then = access::parse_caller(stored);
    if (!now || !then) return false;
    if (std::erase(then->groups, access::kUnknownGroups) > 0)
        std::erase(now->groups, access::kUnknownGroups);
    std::erase_if(now->claims,
                  [&](const auto& claim) { return std::ranges::count(then->claims, claim) == 0; });
    return now == then;
}

}  // namespace

std::string fault_of_replaced_query(const Author& author, const schema::Descriptor& present,
                                    const schema::Descriptor& next) {
    if (present.live.query == next.live.query && present.live.inputs == next.live.inputs &&
        (!present.is_live() || present.dependencies == next.dependencies))
        return {};
    if (!present.is_live() || !next.is_live())
        return "Configurations live.query and live.inputs can only be set at topic creation.";
    // The query runs with the stored address and groups, which its owner may no longer have.
    const std::string_view owner = present.live.owner;
    if (!author.is_super && (owner.empty() || !is_stored_owner(author, owner)))
        return "Only its owner can replace a live query, from the address and with the groups "
               "and claims that it was created with. Otherwise drop it, and create it again.";
    return {};
}

std::string fault_of_rule_columns(TopicSpec present, TopicSpec next) {
    const std::string_view rule = value_or_empty(next.configs, kRuleSetting);
    // A mirror may skip the definitions in which its source had no rule.
    if (rule.empty() || rule != value_or_empty(present.configs, kRuleSetting) ||
        !mirror_source_of(next.configs).empty() ||
        present.descriptor.schema == next.descriptor.schema)
        return {};
    const auto name = rules::find_lost_column(rule, rule_columns_of(present.descriptor),
                                              rule_columns_of(next.descriptor));
    if (!name) return {};
    return "The topic's rule reads the column " + *name +
           ": remove the rule with `dlog topic alter TOPIC --rule ''`, change the column, and set "
           "a new rule.";
}

}  // namespace dlog::metadata
