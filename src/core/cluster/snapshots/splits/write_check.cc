#include "snapshots/splits/write_check.h"

#include "base/assert.h"
#include "node/core.h"
#include "partition/commit_times.h"
#include "partition/partition.h"
#include "record/batch.h"
#include "snapshots/definitions/leader_checks.h"

namespace dlog::splits {

WriteVerdict check_write(node::Core& owner, const partition::Partition& log, ByteView batch) {
    using enum WriteVerdict;
    const std::int32_t number = log.key().partition.value;
    const node::TopicView* const topic = owner.view->find(log.key().topic_id);
    if (topic == nullptr || topic->ranges == nullptr) return kRetry;
    // The partition itself rejects a batch for a mirror topic, and acknowledges a duplicate.
    if (log.config().is_copy || log.is_duplicate(batch)) return kAppend;
    auto& checks = owner.part<definitions::LeaderChecks>();
    if (!checks.is_caught_up(log)) {
        checks.leadership_changed(log.key().topic_id);
        return kRetry;
    }
    if (!topic->ranges->has(number) || topic->ranges->is_pending(number)) return kRetry;
    const HashRange& range = topic->ranges->at(number);
    if (range.is_open()) return kAppend;
    if (range.is_sealed()) {
        // A deposed leader may lack the original of a duplicate.
        return log.leadership().knows_committed && log.may_serve_reads() ? kSealed : kRetry;
    }
    const auto header = record::read_batch_header(batch);
    DLOG_ASSERT(header.has_value());
    if (header->is_transactional()) {
        // A new transaction must not wait here, because a merge may be waiting for it elsewhere.
        return log.has_open_transaction(header->producer_id, header->producer_epoch) ? kAppend
                                                                                     : kSealed;
    }
    // The barrier cannot be measured yet, so other producers need not wait for a long transaction.
    return log.commit_times().open_transactions().empty() ? kRetry : kAppend;
}

}  // namespace dlog::splits
