/// Copies the committed offsets of consumer groups from DLog or Apache Kafka to mirror or restored
/// topics.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/admin/groups.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/results.h"

namespace dlog::transfer {

struct GroupOffsets {
    std::string group;
    std::vector<client::CommittedOffset> offsets = {};
    /// Only a share group's settings go with its offsets: without them it would discard the records
    /// that it should dead-letter.
    std::map<std::string, std::string, std::less<>> settings = {};
    /// The client may not read the settings of this share group.
    bool lacks_settings = false;
};

/// Returns the offsets that groups have committed in `topics`, sorted by group. It leaves out
/// groups without such offsets, and groups that the client may not describe.
[[nodiscard]] port::Task<Result<std::vector<GroupOffsets>>> read_group_offsets(
    client::Cluster& cluster, std::vector<std::string> topics, Instant deadline);

struct CommittedGroups {
    std::int32_t groups = 0;
    /// The number of offsets that were past their partition's end, and were lowered to it.
    std::int32_t clamped_offsets = 0;
    /// Names the groups that were skipped, because they have members or the client lacks
    /// privileges.
    Notes notes = {};
};

/// Commits the offsets, each capped at its partition's end offset. Skips partitions that do not
/// exist.
[[nodiscard]] port::Task<Result<CommittedGroups>> commit_group_offsets(
    client::Cluster& cluster, std::vector<GroupOffsets> groups, Instant deadline);

}  // namespace dlog::transfer
