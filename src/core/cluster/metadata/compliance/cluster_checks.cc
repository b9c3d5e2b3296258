#include "metadata/compliance/cluster_checks.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/joined.h"
#include "base/system_topics.h"
#include "metadata/settings/retention_lock.h"
#include "metadata/topic_config.h"

namespace dlog::compliance {

namespace {

constexpr std::int64_t kYearMs = std::int64_t{365} * 86'400'000;
constexpr std::size_t kNamesMax = 3;

struct Topic {
    const metadata::TopicState* state;
    metadata::TopicConfig config;
};

bool has_user_records(const metadata::TopicState& topic) {
    const schema::Descriptor& descriptor = topic.descriptor();
    return !topic.catalog.is_hidden() && !is_written_by_nodes(topic.name) &&
           !topic.name.starts_with(kMirrorInventoryPrefix) && descriptor.view.empty() &&
           descriptor.object.empty() && !descriptor.external;
}

std::string find_topics(const std::vector<Topic>& topics, const char* lack, auto is_compliant) {
    if (topics.empty()) return "there is no topic to check";
    std::vector<std::string> names;
    std::size_t count = 0;
    for (const Topic& topic : topics) {
        if (!is_compliant(topic) && ++count <= kNamesMax) names.push_back(topic.state->name);
    }
    if (count == 0) return {};
    return std::string(lack) + ": " + joined(names, ", ") +
           (count > kNamesMax ? " and " + std::to_string(count - kNamesMax) + " more" : "");
}

bool is_erasable(const Topic& topic) {
    const metadata::TopicConfig& config = topic.config;
    if (config.protected_age_ms == INT64_MAX) return false;
    return (config.encrypts_values && config.protected_age_ms == 0) ||
           (config.cleanup_delete && config.retention_ms >= 0) ||
           ((config.cleanup_compact || config.compacts_rows) &&
            config.max_compaction_lag_ms != INT64_MAX);
}

bool is_replicated(const Topic& topic) {
    const auto has_three = [](const auto& partition) { return partition.wanted().size() >= 3; };
    return std::ranges::all_of(topic.state->partitions, has_three) &&
           !topic.config.unclean_leader_election;
}

std::string check_acls(const access::Rules& rules) {
    if (rules.size() == 0) return "no ACL exists: add the first with `dlog acl add`";
    for (const char* const principal : {"User:*", "User:ANONYMOUS"}) {
        for (const access::Rule& rule : rules.matching({.principal = principal})) {
            if (rule.permission == access::Permission::kAllow && !rule.is_conditional())
                return "an ACL names no specific user: " + rule.text();
        }
    }
    return {};
}

std::string check_audit_log(const metadata::State& state, const metadata::ConfigMap& broker) {
    const metadata::TopicPtr audit = state.topic(kAuditTopicName);
    if (audit == nullptr || (state.rules().size() == 0 && state.scram_users().is_empty()))
        return "the audit log is off until a user or an ACL exists";
    const auto config = metadata::effective_topic_config(audit->spec(), broker);
    const bool keeps_year =
        config.retention_bytes < 0 && (config.retention_ms < 0 || config.retention_ms >= kYearMs);
    if (keeps_year || config.protected_age_ms >= kYearMs) return {};
    return "__audit keeps events for less than a year: raise its retention.ms";
}

}  // namespace

metadata::ConfigMap check_cluster(const metadata::State& state, const metadata::ConfigMap& broker,
                                  std::string_view prefix, Timestamp now) {
    std::vector<Topic> topics;
    for (const auto& [name, topic] : state.topics()) {
        if (name.starts_with(prefix) && has_user_records(*topic))
            topics.push_back(
                {topic.get(), metadata::effective_topic_config(topic->spec(), broker)});
    }
    const auto has_lock = [&](const metadata::ConfigMap& settings) {
        return metadata::is_locked_at(settings, Timestamp{now.ms + kYearMs}) &&
               metadata::protected_age_ms(settings) >= kYearMs;
    };
    const auto is_locked = [&](const Topic& topic) { return has_lock(topic.state->configs); };
    const auto is_verified = [](const Topic& topic) { return topic.config.verification; };
    const metadata::TopicPtr audit = state.topic(kAuditTopicName);
    const bool is_audit_locked = audit != nullptr && has_lock(audit->configs);
    return {
        {"access-control", check_acls(state.rules())},
        {"audit-log", check_audit_log(state, broker)},
        {"audit-log-lock",
         is_audit_locked ? "" : "__audit has no retention lock of at least a year"},
        {"retention-lock", find_topics(topics, "no retention lock of at least a year", is_locked)},
        {"tamper-evidence", find_topics(topics, "created without verification=true", is_verified)},
        {"erasure",
         find_topics(topics, "records neither expire nor can be forgotten", is_erasable)},
        {"replication",
         find_topics(topics, "under 3 replicas, or unclean elections", is_replicated)},
    };
}

}  // namespace dlog::compliance
