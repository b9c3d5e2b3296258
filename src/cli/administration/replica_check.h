/// Checks replica state by querying each node directly, since cluster metadata may be a second
/// stale.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/error.h"
#include "port/task.h"
#include "protocol/messages/describe_cluster.h"
#include "protocol/messages/metadata.h"

namespace dlog::cli {

struct Session;

using ClusterNodes = std::vector<protocol::DescribeClusterResponse::DescribeClusterBroker>;

inline constexpr std::string_view kDraining = "node.draining";
inline constexpr std::string_view kFilling = "node.filling";

/// Returns all registered nodes with their current state, from DescribeCluster. A Metadata response
/// cannot show which nodes are up, because it keeps listing a node that has just stopped.
[[nodiscard]] port::Task<client::Result<ClusterNodes>> describe_nodes(Session& session);

/// Reads the node's boolean setting `flag`: `kDraining` or `kFilling`.
[[nodiscard]] port::Task<client::Result<bool>> has_node_flag(Session& session, std::int32_t node,
                                                             std::string_view flag);

/// Corrects `metadata` and `nodes` by querying every node. A node that does not respond is marked
/// fenced. A replica counts as in sync only if its node reports having all committed records.
/// Returns a message for each node that the cluster considers up but this client cannot reach.
[[nodiscard]] port::Task<client::Result<std::vector<std::string>>> check_replicas(
    Session* session, protocol::MetadataResponse* metadata, ClusterNodes* nodes);

}  // namespace dlog::cli
