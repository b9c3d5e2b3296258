#include "node/log_start.h"

#include <algorithm>

#include "node/core.h"
#include "partition/partition.h"

namespace dlog::node {

Offset visible_start(const Core& owner, const partition::Partition& log, HybridTime time) {
    const TopicView* const topic =
        owner.view == nullptr ? nullptr : owner.view->find(log.key().topic_id);
    if (topic == nullptr) return log.log_start_offset();
    const metadata::CatalogEntry& catalog = topic->topic->catalog;
    const metadata::Definition* definition = &catalog.current;
    for (auto earlier = catalog.history.rbegin();
         definition->time > time && earlier != catalog.history.rend(); ++earlier) {
        definition = &earlier->definition;
    }
    const Offset truncated = definition->start_offset(log.key().partition.value);
    return std::max(log.log_start_offset(), std::min(truncated, log.high_watermark()));
}

Offset fetch_start(const Core& owner, const partition::Partition& log,
                   partition::Isolation isolation) {
    return isolation == partition::Isolation::kCut ? log.log_start_offset()
                                                   : visible_start(owner, log);
}

}  // namespace dlog::node
