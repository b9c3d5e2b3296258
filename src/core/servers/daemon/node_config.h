/// Converts the configuration to the broker's NodeConfig.
#pragma once

#include "daemon/config.h"
#include "node/node_config.h"

namespace dlog::daemon {

/// The error names the invalid key, or the two keys that conflict.
[[nodiscard]] ConfigResult<node::NodeConfig> make_node_config(const Config& config);

/// Lowers `connections_max` and `open_files_max` to fit the file descriptor limit. Connections get
/// at most three quarters and segment files the rest, so that clients cannot starve partitions of
/// descriptors. Returns false if nothing had to be lowered.
bool fit_into_descriptors(node::NodeConfig& node, std::uint64_t descriptors,
                          std::uint32_t core_count);

}  // namespace dlog::daemon
