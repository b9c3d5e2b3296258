#include "client/admin/tier_status.h"

#include <algorithm>

#include "base/json.h"

namespace dlog::client {

namespace {

std::string listed_json(const TierStatus& status, std::int64_t number) {
    return status.uploaded_end < 0 ? "null" : std::to_string(number);
}

/// Returns the members that a partition shares with the totals, without the closing brace.
std::string open_status_json(const TierStatus& status) {
    std::string json =
        json_object({{"local_bytes", std::to_string(status.local_bytes)},
                     {"remote_bytes", listed_json(status, status.remote_bytes)},
                     {"remote_segments", listed_json(status, status.remote_segments)},
                     {"lag_bytes", listed_json(status, status.lag_bytes)},
                     {"lag_ms", listed_json(status, status.lag_ms)},
                     {"error", status.error.empty() ? "null" : json_string(status.error)}});
    json.pop_back();
    return json;
}

std::string partition_tier_json(const PartitionTier& tier) {
    std::string json =
        json_object({{"partition", std::to_string(tier.partition)},
                     {"log_start_offset", std::to_string(tier.log_start)},
                     {"local_start_offset", std::to_string(tier.status.local_start)},
                     {"uploaded_end_offset", listed_json(tier.status, tier.status.uploaded_end)},
                     {"last_stable_offset", std::to_string(tier.last_stable)}});
    json.back() = ',';
    return json + open_status_json(tier.status).substr(1) + '}';
}

}  // namespace

std::vector<PartitionTier> partition_tiers(std::span<const RangeResponse> ranges) {
    std::vector<PartitionTier> tiers;
    for (const RangeResponse& range : ranges) {
        if (!range.tier) continue;
        tiers.push_back({range.partition_index, range.first, range.end, *range.tier});
    }
    return tiers;
}

TierStatus tier_totals(std::span<const PartitionTier> partitions) {
    TierStatus total;
    if (std::ranges::all_of(partitions, &PartitionTier::is_known)) total.uploaded_end = 0;
    for (const PartitionTier& one : partitions) {
        total.local_bytes += one.status.local_bytes;
        total.remote_bytes += one.status.remote_bytes;
        total.remote_segments += one.status.remote_segments;
        total.lag_bytes += one.status.lag_bytes;
        total.lag_ms = std::max(total.lag_ms, one.status.lag_ms);
        if (total.error.empty()) total.error = one.status.error;
    }
    return total;
}

std::string tier_json(const std::vector<PartitionTier>& partitions) {
    return open_status_json(tier_totals(partitions)) + R"(,"partitions":)" +
           json_array(partitions, partition_tier_json) + '}';
}

}  // namespace dlog::client
