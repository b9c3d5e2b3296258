#include "coordination/runtime/group_machine.h"

#include <algorithm>
#include <utility>

#include "coordination/runtime/group_topics.h"
#include "node/core.h"
#include "port/entropy.h"
#include "record/end_marker.h"

namespace dlog::coordinators {

GroupMachine::GroupMachine(node::Core& core, partition::PartitionPtr log,
                           const LedPartition& /*led*/)
    : core_(core), log_(std::move(log)), coordinator_(settings(), core.ports.entropy.next()) {}

std::expected<void, std::string> GroupMachine::replay(const record::BatchHeader& batch,
                                                      const record::Record& one) {
    if (batch.is_control()) {
        const auto end = record::end_marker_of(batch, one);
        if (end) coordinator_.replay_end(end->producer_id, end->is_commit);
        return {};
    }
    std::optional<ProducerId> producer;
    if (batch.is_transactional()) producer = batch.producer_id;
    return coordinator_.replay(one.key.value_or(ByteView{}), !one.value.has_value(),
                               one.value.value_or(ByteView{}), producer);
}

coordination::Effects GroupMachine::begin() {
    const SnapshotTopics topics(*core_.view);
    return coordinator_.begin(
        {.instant = core_.ports.clock.now(), .wall = core_.shard.wall_now(), .topics = topics});
}

coordination::Effects GroupMachine::step(const Input& input) {
    const SnapshotTopics topics(*core_.view);
    return coordinator_.step(
        {.instant = core_.ports.clock.now(), .wall = core_.shard.wall_now(), .topics = topics},
        input);
}

coordination::Effects GroupMachine::topics_changed(
    const std::vector<coordination::DeletedTopic>& deleted) {
    coordinator_.set_settings(settings());
    return step(coordination::TopicsDeleted{.topics = deleted});
}

/// A batch cannot exceed a segment, and a record must fit in a batch with room to spare.
coordination::GroupSettings GroupMachine::settings() const {
    coordination::GroupSettings settings = core_.config.groups;
    settings.record_bytes_max =
        std::min<std::int64_t>(settings.record_bytes_max, log_->config().segment_bytes / 2);
    return settings;
}

}  // namespace dlog::coordinators
