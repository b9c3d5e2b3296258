#include "metadata/internal_topics.h"

#include "metadata/mirror_source.h"
#include "metadata/settings/compaction_settings.h"
#include "metadata/settings/tiering.h"
#include "metadata/topic_config.h"
#include "metadata/topic_name.h"

namespace dlog::metadata {

bool must_be_compacted(std::string_view name) {
    return name == "__consumer_offsets" || name == "__transaction_state" || name == "__tiers" ||
           name == kSchemasTopicName;
}

std::expected<void, std::string> check_internal_topic(std::string_view name, const ConfigMap& topic,
                                                      const ConfigMap& broker) {
    if (name.starts_with("__") && strategy_of(topic).is_ranked()) {
        return std::unexpected(
            "The topic " + std::string(name) +
            " needs compaction.strategy=offset: names that begin with __ are for internal topics.");
    }
    if ((is_internal_topic(name) || is_for_super_users(name) || must_be_compacted(name)) &&
        tiering_of(topic, broker).is_enabled) {
        return std::unexpected("The internal topic " + std::string(name) +
                               " cannot have remote.storage.enable=true.");
    }
    if (is_mirror_journal(name) && !mirror_source_of(topic).starts_with("journal:")) {
        return std::unexpected("The name " + std::string(name) + " is reserved for mirrors.");
    }
    if (name == "__audit" && !mirror_source_of(topic).empty())
        return std::unexpected("The audit log cannot be a mirror, which would reject its events.");
    if (!must_be_compacted(name)) return {};
    const TopicConfig config = effective_topic_config(topic, broker);
    if (config.protected_age_ms > 0 && name != kSchemasTopicName) {
        return std::unexpected("The topic " + std::string(name) +
                               " must be compacted, so it cannot have a lock or a hold.");
    }
    if (name == "__tiers" && config.write_caching) {
        return std::unexpected(
            "The topic __tiers needs write.caching=false: replicas delete their own records once "
            "it lists them.");
    }
    const bool may_expire = name != kSchemasTopicName && name != "__tiers";
    if (config.cleanup_compact && (may_expire || !config.cleanup_delete)) return {};
    return std::unexpected(
        "The topic " + std::string(name) +
        " needs cleanup.policy=compact: the latest record of each key must never expire.");
}

}  // namespace dlog::metadata
