#include "partition/partition_state.h"

#include <utility>

#include "base/assert.h"
#include "partition/partition.h"
#include "partition/services.h"
#include "storage/log.h"

namespace dlog::partition {

PartitionState::PartitionState(Partition& owning_partition, ShardServices& shard_services,
                               PartitionKey partition_key, PartitionDirectory partition_dir,
                               std::unique_ptr<storage::Log> partition_log)
    : owner(owning_partition),
      services(shard_services),
      key(std::move(partition_key)),
      dir(std::move(partition_dir)),
      log(std::move(partition_log)) {}

PartitionState::~PartitionState() {
    services.tail_bytes_held -= log->tail_bytes_held();
}

PartitionState::Work PartitionState::begin_work() {
    return {.partition = owner.shared_from_this(), .hold = work.enter()};
}

const storage::LogConfig& PartitionState::config() const {
    return log->config();
}

bool PartitionState::has_other_replicas() const {
    return consensus != nullptr && consensus->has_other_replicas();
}

Offset PartitionState::last_stable_offset() const {
    return log->last_stable_offset(high_watermark);
}

ReadResult PartitionState::empty_read() const {
    return {.high_watermark = high_watermark,
            .last_stable_offset = last_stable_offset(),
            .log_start_offset = log->log_start_offset()};
}

Offset PartitionState::stored_offset() const {
    return config().write_caching ? log->written_offset() : log->persisted_offset();
}

void PartitionState::set_committed(Offset end) {
    DLOG_ASSERT(end <= log->log_end_offset(), end, log->log_end_offset());
    if (end <= high_watermark) return;
    high_watermark = end;
    log->committed(end);
    notify_readers();
}

void PartitionState::notify_readers() {
    bounds.notify_all();
    progress.notify_all();
}

}  // namespace dlog::partition
