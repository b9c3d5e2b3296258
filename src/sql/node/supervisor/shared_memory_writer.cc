#include "supervisor/shared_memory_writer.h"

#include <algorithm>
#include <cstdint>

#include "node/health.h"
#include "node/log_start.h"
#include "node/subjects/schema_source.h"
#include "node/subjects/topic_subjects.h"
#include "partition/commit_times.h"
#include "partition/committed_range.h"
#include "snapshots/definitions/leader_checks.h"
#include "storage/log_config.h"

namespace dlog::supervisor {

void SharedMemoryWriter::show_version() {
    if (core_.view == nullptr) return;
    page_.set_topics_version(core_.part<subjects::TopicSubjects>().definitions_version(tenant_));
    if (!is_listening()) core_.part<subjects::SchemaSource>().changed().add(*this);
}

void SharedMemoryWriter::fired() {
    port::Clock& clock = core_.ports.clock;
    // The engine closes windows and expires history, so it must not follow an implausible jump.
    page_.set_clock_offset(milliseconds(core_.shard.plausible_now().ms) - Duration{clock.now().ns});
    if (!core_.stopping.is_raised()) clock.arm(*this, clock.now() + seconds(1));
}

void SharedMemoryWriter::show_range(TopicId topic, std::int16_t number) {
    const partition::PartitionPtr partition = core_.shard.find(topic, PartitionId(number));
    if (partition == nullptr) return;
    const std::size_t place = shm::Page::place_of(topic, number);
    const auto known = followers_.find(place);
    if (known != followers_.end() && !known->second.follows(partition)) followers_.erase(known);
    followers_.try_emplace(place, *this, partition).first->second.write();
}

SharedMemoryWriter::Follower::Follower(SharedMemoryWriter& writer,
                                       const partition::PartitionPtr& partition)
    : writer_(writer),
      unknown_{.topic = partition->key().topic_id,
               .partition = static_cast<std::int16_t>(partition->key().partition.value),
               .until = {}},
      partition_(partition) {}

SharedMemoryWriter::Follower::~Follower() {
    writer_.page_.write(unknown_);
}

void SharedMemoryWriter::Follower::write() {
    const partition::PartitionPtr partition = partition_.lock();
    const Instant until = partition == nullptr ? Instant{} : partition->promise_reads();
    if (until != Instant{} && partition->leader_epoch() != caught_up_ &&
        writer_.core_.part<definitions::LeaderChecks>().is_caught_up(*partition)) {
        caught_up_ = partition->leader_epoch();
    }
    if (until == Instant{} || partition->leader_epoch() != caught_up_ ||
        partition->config().is_copy || partition->config().has_read_quorum) {
        // This node has no leader lease, or may lack a change of the catalog, or the log's end is
        // not its cut (requests/mirror_cuts.h), or each read needs a quorum. The engine now
        // requests the range from the node instead, and such a request republishes it if this node
        // becomes leader again.
        stop_listening();
        return writer_.page_.write(unknown_);
    }
    const partition::CommittedRange range =
        partition::committed_range(*partition, node::visible_start(writer_.core_, *partition));
    writer_.observed_.observe(writer_.core_.id(), partition->commit_times().index().latest());
    writer_.page_.write({.topic = unknown_.topic,
                         .first = range.first.value,
                         .end = range.end.value,
                         .record_count = range.record_count.value_or(-1),
                         .compacted_end = range.compacted_end.value,
                         .epoch = range.epoch.value,
                         .has_open_transaction = range.end < partition->high_watermark(),
                         .partition = unknown_.partition,
                         .until = std::min(until, node::metadata_lease_end(writer_.core_))});
    if (!is_listening()) partition->bounds().add(*this);
}

}  // namespace dlog::supervisor
