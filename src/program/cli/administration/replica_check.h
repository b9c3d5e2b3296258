/// Asks each node of a cluster by itself: what the nodes know of each other may be a second old.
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

/// All nodes that the cluster has, as the node that answers sees them at this moment. Metadata does
/// not say who is up: it goes on to name a node that has just ended, for the sake of clients.
[[nodiscard]] port::Task<client::Result<ClusterNodes>> ask_nodes(Session& session);

/// Reads `kDraining` or `kFilling`.
[[nodiscard]] port::Task<client::Result<bool>> has_node_flag(Session& session, std::int32_t node,
                                                             std::string_view flag);

/// Corrects what one node has said of the cluster. A node that does not answer this command counts
/// as fenced. A replica is in sync only if its node has just told that it has all that is
/// committed. Returns a line for each node that the others hear and this command does not.
[[nodiscard]] port::Task<client::Result<std::vector<std::string>>> check_replicas(
    Session* session, protocol::MetadataResponse* metadata, ClusterNodes* nodes);

}  // namespace dlog::cli
