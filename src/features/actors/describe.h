/// Describes actor types and single actors, also as JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "actors/format.h"
#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::actors {

/// Returns the number of members of the hosts' group. A host that has died counts until its
/// session expires.
[[nodiscard]] port::Task<client::Result<std::size_t>> count_hosts(client::Cluster& cluster,
                                                                  std::string type);

struct Shard {
    std::int32_t number = 0;
    /// running, starting, rebalancing, unassigned or failed. It is unknown if the user may not
    /// describe the hosts' group.
    std::string status = {};
    std::string error = {};
    /// The last host, which may be gone unless the shard is running.
    std::string host = {};
    /// The messages behind the shard's position. A lag above 1,000 includes transaction markers.
    std::int64_t lag = 0;
    std::int64_t active = 0;
    std::int64_t restarts = 0;
    std::int64_t dead_letters = 0;  ///< including the replayed ones

    [[nodiscard]] std::string json() const;
};

struct TypeDescription {
    std::string name;
    /// Unset if the user may not describe the hosts' group.
    std::optional<std::size_t> hosts = {};
    std::vector<Shard> shards = {};

    /// Returns "running", or counts the other shards: "1 failed, 7 unassigned".
    [[nodiscard]] std::string status() const;
    [[nodiscard]] std::int64_t total(std::int64_t Shard::* count) const;
    [[nodiscard]] std::string json() const;
};

[[nodiscard]] port::Task<client::Result<TypeDescription>> describe_type(client::Cluster& cluster,
                                                                        std::string type);

/// One committed change of an actor's row.
struct Change {
    Offset offset;
    Timestamp time;
    /// Unset if the row was deleted, or is not JSON.
    std::optional<ActorRow> row;
    bool is_deletion = false;

    [[nodiscard]] std::string json() const;
};

struct ActorDescription {
    std::string type;
    std::string key;
    Shard shard = {};
    /// Unset if the actor has no state.
    std::optional<ActorRow> row = {};

    [[nodiscard]] std::string json() const;
};

[[nodiscard]] port::Task<client::Result<ActorDescription>> describe_actor(client::Cluster& cluster,
                                                                          std::string type,
                                                                          std::string key);

/// Returns the last `limit` changes that compaction has kept, oldest first. It reads the actor's
/// whole partition of the state table.
[[nodiscard]] port::Task<client::Result<std::deque<Change>>> read_history(client::Cluster& cluster,
                                                                          std::string type,
                                                                          std::string key,
                                                                          std::size_t limit);

}  // namespace dlog::actors
