/// Copies consumer group offsets to the target cluster.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/admin/overview.h"
#include "mirror/clusters.h"
#include "mirror/topic_pairs.h"
#include "port/task.h"
#include "transfer/group_offsets.h"

namespace dlog::mirror {

class GroupCopy {
  public:
    GroupCopy(Sites& sites, const Selection& topics, const Selection& groups)
        : sites_(sites), topics_(topics), groups_(groups) {}

    /// Commits the offsets that changed since the last call, each capped at its partition's end
    /// offset in `ends`. Skips other partitions, and groups that have members at the target.
    [[nodiscard]] port::Task<Result<void>> update(std::map<client::PartitionName, Offset> ends);

  private:
    port::Task<Result<void>> commit(std::vector<transfer::GroupOffsets> groups);

    Sites& sites_;
    const Selection& topics_;
    const Selection& groups_;
    std::map<std::string, std::vector<client::CommittedOffset>> committed_;
    Instant committed_since_;
    /// Groups whose commits the target rejected. Each is retried separately, and reported only
    /// once.
    std::set<std::string> rejected_;
};

}  // namespace dlog::mirror
