/// Destroys the encryption keys of a topic with `encryption=per-key` (crypto-shredding).
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// Returns how many of the leading keys fit into one `forget_keys` call; at least one.
[[nodiscard]] std::size_t keys_in_one_request(std::span<const std::string> keys);

/// Makes the current values of these record keys unreadable. Returns the nodes that did not
/// respond; they destroy the keys before they serve the topic again.
[[nodiscard]] port::Task<Result<std::vector<NodeId>>> forget_keys(Cluster& cluster,
                                                                  std::string topic,
                                                                  std::span<const std::string> keys,
                                                                  Instant deadline);

}  // namespace dlog::client
