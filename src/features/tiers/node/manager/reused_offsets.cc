#include "tiers/node/manager/reused_offsets.h"

#include <algorithm>

#include "tiers/node/reader/verified_download.h"
#include "tiers/policy.h"

namespace dlog::tiermanager {

port::Task<Result<bool>> has_reused_offsets(Context* context, partition::PartitionPtr log,
                                            tiercoordinator::ListPtr list, Offset end) {
    const node::TopicView* const topic = context->core.view->find(list->key.topic);
    if (topic == nullptr || end <= log->local_log_start_offset() ||
        topic->partition(list->key.partition.value).rescue.previous.value == 0)
        co_return false;
    const LeaderEpoch epoch = log->epoch_of(end - 1);
    const Offset offset = std::max(end - 1, list->start);
    const auto listed = co_await context->lists.find(list->key, offset);
    if (!listed) co_return unexpected(listed.error().text);
    // A source cluster's segments precede all records of this log, and have other epochs.
    if (!*listed || (*listed)->id.owner.topic_id != list->key.topic ||
        (*listed)->id.owner.cluster_id != context->core.view->state().cluster_id())
        co_return true;
    const tierreader::Downloader downloader{&context->store, &context->core.ports.spawn};
    const auto index = co_await downloader.index(**listed);
    if (!index) co_return failure(index.error());
    // Epochs never decrease along one log, and each recovery begins a higher one.
    co_return epoch > tiers::epoch_at(index->epochs, offset);
}

}  // namespace dlog::tiermanager
