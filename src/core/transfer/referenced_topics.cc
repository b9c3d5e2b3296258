#include "transfer/referenced_topics.h"

#include <algorithm>

#include "schema/attached_topics.h"
#include "schema/constraints.h"
#include "schema/live.h"
#include "schema/metric_packs.h"
#include "schema/sequence.h"
#include "transfer/describe_configs.h"

namespace dlog::transfer {

std::string target_of(const TopicDefinition& definition) {
    return schema::live_target_of(value_in(definition.settings, schema::kLiveQuerySetting));
}

bool is_pack_topic(const TopicDefinition& definition) {
    return definition.name == schema::kPackTopic &&
           definition.settings.contains(schema::kPackSourceSetting);
}

bool is_part_of(const TopicDefinition& needed, const std::string& topic) {
    if (std::ranges::count(schema::attached_topics(topic), needed.name) > 0) return true;
    if (is_pack_topic(needed)) return topic == schema::kPackedTopic;
    const auto sequence =
        schema::parse_sequence(value_in(needed.settings, schema::kSequenceSetting));
    return sequence && sequence->owner_table == topic;
}

}  // namespace dlog::transfer
