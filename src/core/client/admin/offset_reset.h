/// Resets the committed offsets of a consumer group, in two steps: plan, then commit. Shared by
/// `dlog group reset` and the console.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/admin/overview.h"
#include "client/cluster.h"
#include "client/error.h"
#include "client/start_point.h"
#include "port/task.h"

namespace dlog::client {

struct ResetTarget {
    /// The new position; not used with `shift`.
    StartPoint to;
    std::optional<std::int64_t> shift;
    /// Partitions by topic; an empty list selects the whole topic. An empty map selects all
    /// committed offsets.
    std::map<std::string, std::vector<std::int32_t>> topics;
};

struct OffsetReset {
    PartitionName place;
    std::int64_t from = -1;  ///< -1: nothing was committed
    std::int64_t to = 0;
};

/// Changes nothing. New offsets are clamped to the log, and a shift omits partitions without a
/// committed offset. Fails with kRefused if the group has members.
[[nodiscard]] port::Task<Result<std::vector<OffsetReset>>> plan_offset_reset(Cluster& cluster,
                                                                             std::string group,
                                                                             ResetTarget target,
                                                                             Instant deadline);

/// Fails with kRefused if an earlier plan is stale: the group has members or has committed other
/// offsets, or a new offset is no longer in the log.
[[nodiscard]] port::Task<Result<void>> check_offset_reset(Cluster& cluster, std::string group,
                                                          std::vector<OffsetReset> resets,
                                                          Instant deadline);

/// The coordinator rejects the commit if a member has joined meanwhile.
[[nodiscard]] port::Task<Result<void>> commit_offset_reset(Cluster& cluster, std::string group,
                                                           std::vector<OffsetReset> resets,
                                                           Instant deadline);

[[nodiscard]] std::string offset_reset_json(const OffsetReset& reset);

}  // namespace dlog::client
