/// Destroying the keys by which the values of a topic with `encryption=per-key` are encrypted.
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

/// How many of these keys, from the first on, one call of `forget_keys` can name; at least one.
[[nodiscard]] std::size_t keys_in_one_request(std::span<const std::string> keys);

/// Makes the present values of these record keys unreadable. Returns the nodes that did not answer:
/// they forget the keys before they serve the topic again.
[[nodiscard]] port::Task<Result<std::vector<NodeId>>> forget_keys(Cluster& cluster,
                                                                  std::string topic,
                                                                  std::span<const std::string> keys,
                                                                  Instant deadline);

}  // namespace dlog::client
