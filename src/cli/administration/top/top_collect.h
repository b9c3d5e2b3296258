/// Collects the data that `dlog top` shows.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "client/error.h"
#include "console/monitor/snapshot.h"
#include "port/net.h"
#include "port/task.h"

namespace dlog::cli {

struct Session;

/// The address of a node's HTTP listener.
struct MetricsAddress {
    /// May be unset if the cluster has only one node.
    std::optional<NodeId> node;
    port::Endpoint endpoint;
};

/// Parses "HOST:PORT" or "ID=HOST:PORT". Returns a usage error otherwise.
[[nodiscard]] std::expected<MetricsAddress, std::string> parse_metrics_address(
    std::string_view text);

/// Takes a snapshot of the cluster. Parts that disappear or do not respond are omitted with a
/// warning. Fails only if the cluster metadata is unavailable.
[[nodiscard]] port::Task<client::Result<monitor::SnapshotPtr>> take_snapshot(
    Session& session, std::vector<MetricsAddress> places);

}  // namespace dlog::cli
