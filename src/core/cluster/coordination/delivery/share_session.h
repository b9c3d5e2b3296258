/// A share session (KIP-932): the partitions that one member fetches from one node.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <vector>

#include "base/ids.h"
#include "protocol/error_code.h"

namespace dlog::delivery {

inline constexpr std::int32_t kOpeningEpoch = 0;
inline constexpr std::int32_t kClosingEpoch = -1;

struct TopicPartition {
    TopicId topic;
    std::int32_t partition = 0;
    auto operator<=>(const TopicPartition&) const = default;
};

class ShareSession {
  public:
    /// Accepts the session's next request, whose epoch must follow that of the previous one. A new
    /// session expects `kOpeningEpoch`. Fails with kInvalidShareSessionEpoch.
    [[nodiscard]] protocol::ErrorCode advance(std::int32_t epoch);
    /// Returns false, and must then be closed, if the session has more than `size_max`
    /// partitions.
    [[nodiscard]] bool update(std::span<const TopicPartition> added,
                              std::span<const TopicPartition> forgotten, std::size_t size_max);

    [[nodiscard]] bool is_fetched(TopicPartition one) const { return fetched_.contains(one); }
    /// Returns the partitions to fetch. Each call starts at another one, so that none starves.
    [[nodiscard]] std::vector<TopicPartition> fetch_order();

  private:
    std::int32_t next_epoch_ = kOpeningEpoch;
    std::set<TopicPartition> fetched_;
    std::size_t rotation_ = 0;
};

}  // namespace dlog::delivery
