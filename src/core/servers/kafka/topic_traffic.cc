#include "kafka/topic_traffic.h"

#include "node/core.h"

namespace dlog::kafka {

void TopicTraffic::view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) {
    for (const coordination::DeletedTopic& topic : deleted_topics) {
        if (!topic.is_renamed) by_topic_.erase(topic.id);
    }
}

void TopicTraffic::add(TopicId topic, const Counts& more) {
    auto counted = by_topic_.find(topic);
    if (counted == by_topic_.end()) [[unlikely]] {
        // A request may end after its topic was deleted.
        if (core_.view == nullptr || core_.view->find(topic) == nullptr) return;
        counted = by_topic_.try_emplace(topic).first;
    }
    counted->second.records_in += more.records_in;
    counted->second.bytes_in += more.bytes_in;
    counted->second.bytes_out += more.bytes_out;
}

}  // namespace dlog::kafka
