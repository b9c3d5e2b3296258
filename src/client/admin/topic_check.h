/// Asks whether a topic could be created or deleted.
#pragma once

#include <string>

#include "base/time.h"
#include "client/admin/admin.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// Creates nothing, and returns the error that `create_topics` would have for the topic.
[[nodiscard]] port::Task<Result<void>> check_new_topic(Cluster& cluster, NewTopic topic,
                                                       Instant deadline);

/// Deletes nothing. Returns an error if there is no such topic, or the client may not delete it.
[[nodiscard]] port::Task<Result<void>> check_topic_deletion(Cluster& cluster, std::string name,
                                                            Instant deadline);

}  // namespace dlog::client
