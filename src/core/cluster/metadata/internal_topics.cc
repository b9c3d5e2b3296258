#include "metadata/internal_topics.h"

#include "base/system_topics.h"
#include "metadata/mirror_source.h"
#include "metadata/settings/compaction_settings.h"
#include "metadata/settings/tiering.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

std::expected<void, std::string> check_internal_topic(std::string_view name, const ConfigMap& topic,
                                                      const ConfigMap& broker) {
    const SystemTopic::Cleanup cleanup = topic_properties(name).cleanup;
    const bool must_be_compacted = cleanup != SystemTopic::kAnyPolicy;
    if (has_system_prefix(name) && strategy_of(topic).is_ranked()) {
        return std::unexpected(
            "The topic " + std::string(name) +
            " needs compaction.strategy=offset: names that begin with __ are for internal topics.");
    }
    if ((is_written_by_nodes(name) || must_be_compacted) && tiering_of(topic, broker).is_enabled) {
        return std::unexpected("The internal topic " + std::string(name) +
                               " cannot have remote.storage.enable=true.");
    }
    if (name.starts_with(kMirrorJournalPrefix) &&
        !mirror_source_of(topic).starts_with("journal:")) {
        return std::unexpected("The name " + std::string(name) + " is reserved for mirrors.");
    }
    if (name == kAuditTopicName && !mirror_source_of(topic).empty())
        return std::unexpected("The audit log cannot be a mirror, which would reject its events.");
    if (!must_be_compacted) return {};
    const TopicConfig config = effective_topic_config(topic, broker);
    if (config.protected_age_ms > 0 && name != kSchemasTopicName) {
        return std::unexpected("The topic " + std::string(name) +
                               " must be compacted, so it cannot have a lock or a hold.");
    }
    if (name == kTiersTopicName && config.write_caching) {
        return std::unexpected(
            "The topic __tiers needs write.caching=false: replicas delete their own records once "
            "it lists them.");
    }
    const bool may_expire = cleanup == SystemTopic::kCompact;
    if (config.cleanup_compact && (may_expire || !config.cleanup_delete)) return {};
    return std::unexpected(
        "The topic " + std::string(name) +
        " needs cleanup.policy=compact: the latest record of each key must never expire.");
}

}  // namespace dlog::metadata
