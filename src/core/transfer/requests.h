/// Small requests that backups and mirrors share.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "port/task.h"
#include "transfer/results.h"

namespace dlog::transfer {

/// Returns an empty string if the broker does not report a cluster id.
[[nodiscard]] port::Task<Result<std::string>> read_cluster_id(client::Cluster& cluster,
                                                              Instant deadline);

/// Returns the high watermarks of the partitions 0 to `partition_count` - 1, in that order.
[[nodiscard]] port::Task<Result<std::vector<Offset>>> read_high_watermarks(
    client::Cluster& cluster, std::string topic, std::size_t partition_count, Instant deadline);

/// Each is the ending of a subject, "-key" or "-value", and the schema id of one of its versions.
using SchemaIds = std::set<std::pair<std::string, std::int32_t>>;

/// Returns the versions of the topic's subjects. Unlike a read of `_schemas`, it needs
/// only the privilege to describe the topic. It returns none for a broker without a registry.
[[nodiscard]] port::Task<Result<SchemaIds>> read_schema_ids(client::Cluster& cluster,
                                                            std::string topic, Instant deadline);

/// Finds topics that need the schema registry, for a copy that lacks `_schemas`. That
/// topic may be unselected, or not even be listed for this user.
class MissingSchemas {
  public:
    /// Returns the warning about the first of `topics` that has a subject, or nullopt. It sends one
    /// request if the cluster has no registry, and otherwise also one for each topic. The error's
    /// text is a warning too.
    [[nodiscard]] port::Task<std::expected<std::optional<std::string>, std::string>> find(
        client::Cluster& cluster, std::vector<std::string> topics, Instant deadline);

  private:
    /// Remembered, because the audit log records each request that is denied.
    bool may_have_registry_ = false;
};

}  // namespace dlog::transfer
