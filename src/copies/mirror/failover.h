/// Turns the copies at the target into the topics that clients write to.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "mirror/mirror.h"
#include "mirror/sites.h"
#include "port/task.h"

namespace dlog::mirror {

struct TakenOver {
    std::vector<std::string> topics;
    /// False for Apache Kafka, whose topics still take records.
    bool is_source_fenced = false;
};

/// Copies the last records and offsets, and promotes the copies. It fences a DLog source before,
/// whose topics are copies of the target's afterwards. Any other source must not grow for `quiet`.
/// If it fails, each record is still at a site that will keep it, and it can be run again.
[[nodiscard]] port::Task<Result<TakenOver>> take_over(Sites& sites, MirrorConfig config,
                                                      Duration quiet);

/// The state of a copy before a takeover without its source.
struct CopyAtRisk {
    std::string topic;
    std::vector<Offset> ends = {};  ///< By partition.
    /// The time of the newest batch at the end of any partition.
    Timestamp newest = kNoTimestamp;
    /// These will be aborted, though the source may have committed them. A transaction counts once
    /// in each of its partitions.
    std::int64_t open_transactions = 0;
};

/// Lists the selected copies that mirrors have made. It fails if they come from several clusters.
[[nodiscard]] port::Task<Result<std::vector<CopyAtRisk>>> copies_at_risk(client::Cluster& target,
                                                                         Selection selection);

/// Promotes the copies, the inputs of live views first. It is safe to repeat.
[[nodiscard]] port::Task<Result<void>> promote_all(Sites& sites, std::vector<std::string> topics);

}  // namespace dlog::mirror
