#include "coordination/delivery/share_session.h"

#include <algorithm>

namespace dlog::delivery {

protocol::ErrorCode ShareSession::advance(std::int32_t epoch) {
    if (epoch == kClosingEpoch) return protocol::ErrorCode::kNone;
    if (epoch != next_epoch_) return protocol::ErrorCode::kInvalidShareSessionEpoch;
    next_epoch_ = epoch == INT32_MAX ? 1 : epoch + 1;
    return protocol::ErrorCode::kNone;
}

bool ShareSession::update(std::span<const TopicPartition> added,
                          std::span<const TopicPartition> forgotten, std::size_t size_max) {
    fetched_.insert(added.begin(), added.end());
    for (const TopicPartition& one : forgotten) fetched_.erase(one);
    return fetched_.size() <= size_max;
}

std::vector<TopicPartition> ShareSession::fetch_order() {
    std::vector<TopicPartition> order(fetched_.begin(), fetched_.end());
    if (order.empty()) return order;
    std::ranges::rotate(order,
                        order.begin() + static_cast<std::ptrdiff_t>(rotation_++ % order.size()));
    return order;
}

}  // namespace dlog::delivery
