#include "sql/page_writer.h"

#include <algorithm>
#include <cstdint>

namespace dlog::sql {

void PageWriter::show_version() {
    if (core_.view == nullptr) return;
    page_.set_topics_version(static_cast<std::int64_t>(core_.view->version()));
}

void PageWriter::show_range(TopicId topic) {
    const partition::PartitionPtr partition = core_.shard.find(topic, PartitionId(0));
    if (partition == nullptr) return;
    const std::size_t place = page::Page::place_of(topic);
    const auto known = followers_.find(place);
    if (known != followers_.end() && !known->second.follows(partition)) followers_.erase(known);
    followers_.try_emplace(place, page_, partition).first->second.write();
}

PageWriter::Follower::Follower(page::Page& page, const partition::PartitionPtr& partition)
    : page_(page), topic_(partition->key().topic_id), partition_(partition) {}

PageWriter::Follower::~Follower() {
    page_.write({.topic = topic_, .until = {}});
}

void PageWriter::Follower::write() {
    const partition::PartitionPtr partition = partition_.lock();
    const Instant until = partition == nullptr ? Instant{} : partition->promise_reads();
    if (until == Instant{}) {
        // The engine asks now. If this node leads again, that brings the range back.
        stop_listening();
        return page_.write({.topic = topic_, .until = until});
    }
    const Offset end = partition->readable_to(partition::Isolation::kCommitted);
    page_.write({.topic = topic_,
                 .first = std::min(partition->log_start_offset(), end).value,
                 .end = end.value,
                 .record_count = partition->count_committed(end).value_or(-1),
                 .epoch = partition->epoch_of(Offset(end.value - 1)).value,
                 .has_transactions = partition->has_transactions(),
                 .until = until});
    if (!is_listening()) partition->bounds().add(*this);
}

}  // namespace dlog::sql
