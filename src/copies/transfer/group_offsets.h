/// Takes the committed offsets of consumer groups from DLog or Apache Kafka to the copies of their
/// topics.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/admin/groups.h"
#include "port/task.h"
#include "transfer/notes.h"

namespace dlog::transfer {

struct GroupOffsets {
    std::string group;
    std::vector<client::CommittedOffset> offsets;
};

/// Returns the offsets that groups have committed in `topics`, sorted by group. It leaves out
/// groups without such offsets, and groups that the client may not describe.
[[nodiscard]] port::Task<Result<std::vector<GroupOffsets>>> read_group_offsets(
    client::Cluster& cluster, std::vector<std::string> topics, Instant deadline);

struct CommittedGroups {
    std::int32_t groups = 0;
    /// The offsets that lay behind the end of their partition, and were set to it.
    std::int32_t clamped_offsets = 0;
    /// Names the groups that were left alone, because they have members or the client lacks rights.
    Notes notes = {};
};

/// Commits the offsets, each at most at the end of its partition. It skips partitions that do not
/// exist.
[[nodiscard]] port::Task<Result<CommittedGroups>> commit_group_offsets(
    client::Cluster& cluster, std::vector<GroupOffsets> groups, Instant deadline);

}  // namespace dlog::transfer
