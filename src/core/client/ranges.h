/// Requests the offset ranges of partitions from their leaders.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"
#include "protocol/messages/list_ranges.h"

namespace dlog::client {

/// The partition count of each topic, by name.
using TopicSizes = std::map<std::string, std::int32_t>;
/// The response of each partition's leader, by topic and partition.
using RangeResponse = protocol::ListRangesResponse::RangesPartitionResponse;
using TopicRanges = std::map<std::string, std::vector<RangeResponse>>;

struct RangesQuery {
    const TopicSizes& topics;
    /// The range ends and epochs to query. Null: the current ones.
    const TopicRanges* ends = nullptr;
    std::vector<std::int64_t> producers = {};
    bool wants_columns = false;
    bool wants_tier = false;
    /// Queries only the partitions with this number, and leaves the other entries empty.
    std::optional<std::size_t> only_partition = {};
};

/// Returns the range of each partition up to its last stable offset, and retries during leader
/// changes. The ranges may divide a transaction; `list_cuts` (snapshot.h) does not.
[[nodiscard]] port::Task<Result<TopicRanges>> query_ranges(Cluster& cluster, RangesQuery query,
                                                           Instant deadline);

/// Copies the partitions of `response` to their entries in `ranges`, or returns the first error.
[[nodiscard]] Result<void> take_ranges(TopicRanges& ranges,
                                       const protocol::ListRangesResponse& response);

/// Returns in `epoch_end` the end offset of each leader epoch. `epochs` is indexed by partition.
[[nodiscard]] port::Task<Result<std::vector<RangeResponse>>> list_epoch_ends(
    Cluster& cluster, std::string topic, std::vector<LeaderEpoch> epochs, Instant deadline);

}  // namespace dlog::client
