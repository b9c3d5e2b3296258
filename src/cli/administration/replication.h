/// Raises the replication factor of topics by partition reassignments (KIP-455).
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "client/error.h"
#include "port/task.h"

namespace dlog::cli {

struct Session;

using TopicResults = std::map<std::string, client::Result<void>>;

/// Raises each topic to `factor` voting replicas, and waits until all have finished or failed. If
/// `topics` is empty, selects all topics with at most `factor` replicas, including internal ones.
/// It is safe to interrupt and repeat.
[[nodiscard]] port::Task<client::Result<TopicResults>> raise_replication(
    Session& session, std::vector<std::string> topics, std::size_t factor);

}  // namespace dlog::cli
