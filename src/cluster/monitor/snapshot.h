/// A cluster at one moment.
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

#include "base/ids.h"
#include "base/time.h"
#include "monitor/counters.h"

namespace dlog::monitor {

using Settings = std::map<std::string, std::string, std::less<>>;

/// The properties of a topic that change only by a request.
struct Topic {
    std::string name;
    TopicId id = {};
    std::size_t partition_count = 0;
    /// Those that are set on the topic itself. If it is null, the next two are unknown too.
    std::shared_ptr<const Settings> settings = {};
    std::string model = {};
    bool is_verified = false;
    /// The place of its partition 0 in `Look::partitions`. Set by `Topics::add`.
    std::size_t first = 0;

    bool operator==(const Topic&) const = default;
};

/// In order of name.
class Topics {
  public:
    /// The topic's name follows those of all others.
    void add(Topic topic);
    [[nodiscard]] const std::vector<Topic>& all() const { return all_; }
    /// Returns the topic's place in `all`.
    [[nodiscard]] std::optional<std::size_t> find(std::string_view name) const;
    /// For each topic, the same one in `earlier`; null if it is new, or only has the same name.
    [[nodiscard]] std::vector<const Topic*> match(const Topics& earlier) const;
    [[nodiscard]] std::size_t partition_count() const {
        return all_.empty() ? 0 : all_.back().first + all_.back().partition_count;
    }

    bool operator==(const Topics&) const = default;

  private:
    std::vector<Topic> all_;
};

inline constexpr NodeId kNoLeader{-1};

struct PartitionLook {
    NodeId leader = kNoLeader;
    /// Fewer of its replicas are in sync than it has.
    bool lacks_replicas = false;
    /// kNoOffset if its leader did not answer.
    Offset first = kNoOffset;
    Offset end = kNoOffset;
    /// -1 if no replica, or not the leader, has told its size.
    std::int64_t size_bytes = -1;
    std::int64_t leader_bytes = -1;

    /// Counts the files of one replica.
    void add_size(NodeId node, std::int64_t bytes);
    bool operator==(const PartitionLook&) const = default;
};

struct Commit {
    std::uint32_t topic = 0;  ///< its place in `Topics::all`
    std::int32_t partition = 0;
    Offset offset = {};

    auto operator<=>(const Commit&) const = default;
};

struct GroupLook {
    std::string id;
    std::string state;
    std::size_t members = 0;
    /// In order, and only for partitions that exist.
    std::vector<Commit> commits = {};

    /// Adds a commit at the end, unless there is no such partition.
    void add(const Topics& topics, std::string_view topic, std::int32_t partition, Offset offset);
    bool operator==(const GroupLook&) const = default;
};

struct NodeLook {
    NodeId id;
    std::string address;
    /// Not set if the one who looks cannot know.
    std::optional<bool> is_heard = {};
    /// Its logs, and its disk. -1 if the node has not told.
    std::int64_t size_bytes = -1;
    std::int64_t free_bytes = -1;
    std::int64_t total_bytes = -1;
    /// The stretches of its logs that it has found damaged since its start.
    std::int64_t damaged_ranges = 0;
    std::optional<Counters> counters = {};
};

struct Look {
    Instant at;
    Timestamp wall;
    /// In order of id.
    std::vector<NodeLook> nodes = {};
    // None of the next three is null.
    std::shared_ptr<const Topics> topics = {};
    /// Those of all topics, one topic after the other.
    std::shared_ptr<const std::vector<PartitionLook>> partitions = {};
    /// In order of id.
    std::shared_ptr<const std::vector<GroupLook>> groups = {};
    /// Parts that did not answer, in words.
    std::vector<std::string> complaints = {};

    [[nodiscard]] std::span<const PartitionLook> partitions_of(const Topic& topic) const {
        return std::span(*partitions).subspan(topic.first, topic.partition_count);
    }
    /// Returns null if there is no such group.
    [[nodiscard]] const GroupLook* find_group(std::string_view id) const;
    /// The records behind the commit. Returns nothing if the partition's end is not known.
    [[nodiscard]] std::optional<std::int64_t> lag_of(const Commit& commit) const;
    /// The number of partitions, groups and commits, where a long name counts as several. The cost
    /// of a look grows with it.
    [[nodiscard]] std::size_t entry_count() const;
};
using LookPtr = std::shared_ptr<const Look>;

}  // namespace dlog::monitor
