/// Lists the topics that SQL has dropped, and that are kept for time travel and UNDROP.
#pragma once

#include <string>
#include <vector>

#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct DroppedTopic {
    std::string last_name;
    /// The name under which it can be deleted.
    std::string reserved_name;
    Timestamp dropped_at;
};

/// Returns those that the user may describe, most recently dropped first.
[[nodiscard]] port::Task<Result<std::vector<DroppedTopic>>> list_dropped_topics(Cluster& cluster,
                                                                                Instant deadline);
[[nodiscard]] std::string dropped_topics_json(const std::vector<DroppedTopic>& topics);

}  // namespace dlog::client
