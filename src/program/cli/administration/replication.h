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

/// Returns when each topic has `factor` voting replicas or has failed. An empty `topics` selects
/// all topics that do not have more, including internal ones. It is safe to interrupt and repeat.
[[nodiscard]] port::Task<client::Result<TopicResults>> raise_replication(
    Session& session, std::vector<std::string> topics, std::size_t factor);

}  // namespace dlog::cli
