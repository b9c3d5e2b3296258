#include "metadata/internal_topics.h"

#include "metadata/compaction_settings.h"
#include "metadata/mirror_source.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

bool must_be_compacted(std::string_view name) {
    return name == "__consumer_offsets" || name == "__transaction_state" ||
           name == kSchemasTopicName;
}

std::expected<void, std::string> check_internal_topic(std::string_view name, const ConfigMap& topic,
                                                      const ConfigMap& broker) {
    if (name.starts_with("__") && strategy_of(topic).is_ranked()) {
        return std::unexpected(
            "The topic " + std::string(name) +
            " needs compaction.strategy=offset: names that begin with __ are for internal topics.");
    }
    if (is_mirror_journal(name) && !mirror_source_of(topic).starts_with("journal:")) {
        return std::unexpected("The name " + std::string(name) + " is reserved for mirrors.");
    }
    if (!must_be_compacted(name)) return {};
    const TopicConfig config = effective_topic_config(topic, broker);
    if (config.cleanup_compact && !(config.cleanup_delete && name == kSchemasTopicName)) return {};
    return std::unexpected(
        "The topic " + std::string(name) +
        " needs cleanup.policy=compact: the latest record of each key must never expire.");
}

}  // namespace dlog::metadata
