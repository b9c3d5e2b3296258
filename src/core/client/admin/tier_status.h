/// The tiered storage status of a topic, as the leaders of its partitions report it. Shared by
/// `dlog tier status`, `dlog topic describe` and the console.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "client/ranges.h"

namespace dlog::client {

/// protocol/schema/list_ranges.kafka describes the fields.
using TierStatus = protocol::ListRangesResponse::TierStatus;

struct PartitionTier {
    std::int32_t partition = 0;
    std::int64_t log_start = 0;
    std::int64_t last_stable = 0;
    TierStatus status;

    /// False until the leader has read the remote segment list.
    [[nodiscard]] bool is_known() const { return status.uploaded_end >= 0; }
};

/// Returns the tiered partitions among the results of a query with `wants_tier`.
[[nodiscard]] std::vector<PartitionTier> partition_tiers(std::span<const RangeResponse> ranges);

/// Returns the sums of the sizes and counts, the greatest `lag_ms` and the first error.
/// `uploaded_end` is -1 if the status of any partition is unknown, and otherwise 0.
[[nodiscard]] TierStatus tier_totals(std::span<const PartitionTier> partitions);

/// Returns a JSON object with the totals, and with `partitions`. Unknown numbers are null.
[[nodiscard]] std::string tier_json(const std::vector<PartitionTier>& partitions);

}  // namespace dlog::client
