/// Dry runs of topic creation and deletion.
#pragma once

#include <string>

#include "base/time.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// Returns the error that `create_topics` would return for the topic, without creating it.
[[nodiscard]] port::Task<Result<void>> check_new_topic(Cluster& cluster, NewTopic topic,
                                                       Instant deadline);

/// Deletes nothing. Returns an error if there is no such topic, or the client may not delete it.
[[nodiscard]] port::Task<Result<void>> check_topic_deletion(Cluster& cluster, std::string name,
                                                            Instant deadline);

}  // namespace dlog::client
