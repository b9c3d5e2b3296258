/// Keeps the offsets of consumer groups at the target up to date.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/admin/overview.h"
#include "mirror/sites.h"
#include "mirror/survey.h"
#include "port/task.h"
#include "transfer/group_offsets.h"

namespace dlog::mirror {

class GroupCopy {
  public:
    GroupCopy(Sites& sites, const Selection& topics, const Selection& groups)
        : sites_(sites), topics_(topics), groups_(groups) {}

    /// Commits the offsets that have changed since the last call, each at most at its partition's
    /// end in `ends`. It leaves other partitions alone, and groups that have members at the target.
    [[nodiscard]] port::Task<Result<void>> update(std::map<client::PartitionName, Offset> ends);

  private:
    port::Task<Result<void>> commit(std::vector<transfer::GroupOffsets> groups);

    Sites& sites_;
    const Selection& topics_;
    const Selection& groups_;
    std::map<std::string, std::vector<client::CommittedOffset>> committed_;
    Instant committed_since_;
    /// Groups that the target has refused. Each is tried by itself, and told of once.
    std::set<std::string> refused_;
};

}  // namespace dlog::mirror
