#include "metadata/keyed_partitions.h"

#include "metadata/mirror_source.h"
#include "metadata/topic_config.h"
#include "serde/cdc/key_format.h"

namespace dlog::metadata {

std::string fault_of_keyed_partitions(const schema::Descriptor& topic,
                                      std::size_t partition_count) {
    if (partition_count > 1 &&
        !cdc::KeyFormat::prefixes_of(topic.conversion.key_format).all.empty())
        return "A table whose key.format has several schemas must have one partition, because "
               "producers hash a key's schema too.";
    if (partition_count <= kKeyedPartitionsMax || !topic.is_keyed()) return {};
    return "A table with a PRIMARY KEY or with changed rows can have at most " +
           std::to_string(kKeyedPartitionsMax) + " partitions, not " +
           std::to_string(partition_count) + ".";
}

std::string fault_of_more_partitions(const TopicState& topic, std::size_t count) {
    // A mirror topic must match the partition count of its source, which may have added partitions
    // before it got its primary key.
    if (!topic.descriptor().is_keyed() || !mirror_source_of(topic.configs).empty()) return {};
    // A row id names its partition.
    if (topic.descriptor().is_keyless_table())
        return fault_of_keyed_partitions(topic.descriptor(), count);
    return "Topic '" + topic.name +
           "' has a PRIMARY KEY, and adding partitions would remap its keys. Copy it with: dlog "
           "topic repartition " +
           topic.name + " NEW --partitions " + std::to_string(count);
}

}  // namespace dlog::metadata
