#include "metadata/keyed_partitions.h"

#include "metadata/mirror_source.h"
#include "metadata/features.h"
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
        return "A topic with a PRIMARY KEY has at most " + std::to_string(kKeyedPartitionsMax) +
               " partitions, not " + std::to_string(partition_count) + ".";
    }
    return fault_of_level(state, kStrategiesLevel, "A PRIMARY KEY on several partitions");
}

std::string fault_of_more_partitions(const TopicState& topic, std::size_t count) {
    // A copy follows its source, which may have grown before it got its key.
    if (!is_keyed(topic.configs) || !mirror_source_of(topic.configs).empty()) return {};
    return "Topic '" + topic.name +
           "' has a PRIMARY KEY, and more partitions would send its keys elsewhere. Copy it with: "
           "dlog topic repartition " +
           topic.name + " NEW --partitions " + std::to_string(count);
}

}  // namespace dlog::metadata
