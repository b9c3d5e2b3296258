/// A monitoring snapshot: the state of a cluster at one moment.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash_ranges.h"
#include "base/ids.h"
#include "base/time.h"
#include "console/monitor/counters.h"
#include "schema/descriptor.h"

namespace dlog::monitor {

using Settings = std::map<std::string, std::string, std::less<>>;

/// The properties of a topic that change only through admin requests.
struct Topic {
    std::string name;
    TopicId id = {};
    std::size_t partition_count = 0;
    /// The settings set on the topic itself. If null, the next four fields are unknown too.
    std::shared_ptr<const Settings> settings = {};
    schema::SharedDescriptor descriptor = {};
    std::string model = {};
    bool is_verified = false;
    bool has_columns = false;
    /// Null unless the topic has partitioning=range.
    HashRangesPtr ranges = {};
    /// The index of the topic's partition 0 in `Snapshot::partitions`. Set by `Topics::add`.
    std::size_t first = 0;

    bool operator==(const Topic&) const = default;
};

/// A list of topics, sorted by name.
class Topics {
  public:
    /// The topic's name must sort after all names added so far.
    void add(Topic topic);
    [[nodiscard]] const std::vector<Topic>& all() const { return all_; }
    /// Returns the topic's index in `all`.
    [[nodiscard]] std::optional<std::size_t> find(std::string_view name) const;
    /// Returns, for each topic, the same topic in `earlier`, or null if it is new or was recreated
    /// with the same name.
    [[nodiscard]] std::vector<const Topic*> match(const Topics& earlier) const;
    [[nodiscard]] std::size_t partition_count() const {
        return all_.empty() ? 0 : all_.back().first + all_.back().partition_count;
    }

    bool operator==(const Topics&) const = default;

  private:
    std::vector<Topic> all_;
};

inline constexpr NodeId kNoLeader{-1};

struct PartitionSnapshot {
    NodeId leader = kNoLeader;
    /// True if the partition is under-replicated.
    bool lacks_replicas = false;
    /// True if tiered storage has failed, or its uploads are far behind.
    bool has_tier_problem = false;
    /// kNoOffset if the leader did not respond.
    Offset first = kNoOffset;
    Offset end = kNoOffset;
    /// -1 if no replica (or, for `leader_bytes`, not the leader) has reported its size.
    std::int64_t size_bytes = -1;
    std::int64_t leader_bytes = -1;
    std::int64_t remote_bytes = 0;  ///< The size of the partition's remote segments.

    /// Adds the size of one replica's files.
    void add_size(NodeId node, std::int64_t bytes);
    bool operator==(const PartitionSnapshot&) const = default;
};

struct Commit {
    std::uint32_t topic = 0;  ///< Index in `Topics::all`.
    std::int32_t partition = 0;
    Offset offset = {};

    auto operator<=>(const Commit&) const = default;
};

struct GroupSnapshot {
    std::string id;
    std::string state;
    std::size_t members = 0;
    /// Sorted, and only for partitions that exist.
    std::vector<Commit> commits = {};

    /// Appends a commit, unless the partition does not exist.
    void add(const Topics& topics, std::string_view topic, std::int32_t partition, Offset offset);
    /// In a topic with partitioning=range, a group reads a partition without a commit from its
    /// start, and skips what follows a barrier. This adjusts the sorted `commits` accordingly.
    void add_range_positions(const Topics& topics, std::span<const PartitionSnapshot> partitions);
    bool operator==(const GroupSnapshot&) const = default;
};

struct NodeSnapshot {
    NodeId id;
    std::string address;
    /// Whether the node is reachable; unset if the collector of this snapshot cannot tell.
    std::optional<bool> is_heard = {};
    /// The size of the node's logs, and its disk space. -1 if not reported.
    std::int64_t size_bytes = -1;
    std::int64_t free_bytes = -1;
    std::int64_t total_bytes = -1;
    /// The number of corrupt log ranges that the node has found since startup.
    std::int64_t corrupt_ranges = 0;
    std::optional<Counters> counters = {};
};

struct Snapshot {
    Instant at;
    Timestamp wall;
    /// Sorted by id.
    std::vector<NodeSnapshot> nodes = {};
    // The next three pointers are never null.
    std::shared_ptr<const Topics> topics = {};
    /// The partitions of all topics, in topic order.
    std::shared_ptr<const std::vector<PartitionSnapshot>> partitions = {};
    /// Sorted by id.
    std::shared_ptr<const std::vector<GroupSnapshot>> groups = {};
    /// Error messages about sources that did not respond.
    std::vector<std::string> complaints = {};
    /// The state of scheduled backups. An overdue backup is a problem too.
    bool has_backup_problem = false;
    bool is_backup_overdue = false;
    /// Automatic failover is armed, and the node that took this snapshot rejects writes.
    bool lacks_site_lease = false;
    /// The health problem of the node that took this snapshot, or empty.
    std::string own_fault = {};

    [[nodiscard]] std::span<const PartitionSnapshot> partitions_of(const Topic& topic) const {
        return std::span(*partitions).subspan(topic.first, topic.partition_count);
    }
    /// Returns null if there is no such group.
    [[nodiscard]] const GroupSnapshot* find_group(std::string_view id) const;
    /// Returns the lag in records, or nullopt if the partition's end offset is unknown.
    [[nodiscard]] std::optional<std::int64_t> lag_of(const Commit& commit) const;
    /// Returns the number of partitions, groups and commits; a long name counts as several. The
    /// cost of a snapshot grows with it.
    [[nodiscard]] std::size_t entry_count() const;
};
using SnapshotPtr = std::shared_ptr<const Snapshot>;

}  // namespace dlog::monitor
