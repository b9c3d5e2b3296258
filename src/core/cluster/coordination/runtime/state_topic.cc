#include "coordination/runtime/state_topic.h"

#include <string>
#include <utility>

#include "control/controller_calls.h"

namespace dlog::coordinators {

using protocol::ErrorCode;

port::Task<ErrorCode> ensure_state_topic(node::Core& home, StateTopic wanted) {
    metadata::NewTopic topic;
    topic.name = wanted.name;
    topic.partition_count = wanted.partitions;
    topic.replication_factor = wanted.replication_factor;
    topic.configs = {{"cleanup.policy", "compact"},
                     {"compression.type", std::string(wanted.compression)},
                     {"segment.bytes", std::to_string(wanted.segment_bytes)},
                     // Only sealed segments are compacted, and a quiet partition fills none.
                     {"segment.ms", "600000"},
                     {"write.caching", "false"}};
    const bool is_there = co_await control::ensure_topic(home, std::move(topic));
    co_return is_there ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable;
}

}  // namespace dlog::coordinators
