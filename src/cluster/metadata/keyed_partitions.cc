#include "metadata/keyed_partitions.h"

#include "metadata/features.h"
#include "metadata/mirror_source.h"
#include "metadata/nodes.h"
#include "metadata/topic_config.h"

namespace dlog::metadata {

namespace {

bool is_keyed(const ConfigMap& topic) {
    return model_of(topic) != "log";
}

}  // namespace

std::string fault_of_keyed_partitions(const State& state, const ConfigMap& present,
                                      const ConfigMap& next, std::size_t partition_count) {
    if (partition_count == 1 || !is_keyed(next) || is_keyed(present)) return {};
    if (partition_count > kKeyedPartitionsMax) {
        return "A topic with a PRIMARY KEY can have at most " +
               std::to_string(kKeyedPartitionsMax) + " partitions, not " +
               std::to_string(partition_count) + ".";
    }
    return feature_level_error(state, kStrategiesLevel, "A PRIMARY KEY on several partitions");
}

std::string fault_of_more_partitions(const TopicState& topic, std::size_t count) {
    // A mirror topic must match the partition count of its source, which may have added partitions
    // before it got its primary key.
    if (!is_keyed(topic.configs) || !mirror_source_of(topic.configs).empty()) return {};
    return "Topic '" + topic.name +
           "' has a PRIMARY KEY, and adding partitions would remap its keys. Copy it with: dlog "
           "topic repartition " +
           topic.name + " NEW --partitions " + std::to_string(count);
}

}  // namespace dlog::metadata
