/// Describes one topic or consumer group, also as JSON. Shared by `dlog topic describe`, `dlog
/// group describe` and the console.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/admin/admin.h"
#include "client/admin/groups.h"
#include "client/admin/overview.h"
#include "client/admin/tier_status.h"
#include "client/cluster.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

/// The column files of a topic on the leaders of its partitions.
struct ColumnFiles {
    std::int64_t count = 0;
    std::int64_t bytes = 0;
    std::int64_t covered_offsets = 0;
    std::int64_t all_offsets = 0;
};

struct TopicDescription {
    TopicInfoPtr topic;
    /// Both have one offset for each partition, which is kNoOffset if the partition is offline.
    std::vector<ListedOffset> first;
    std::vector<ListedOffset> last;
    /// Not set if the user lacks the privilege to describe the topic's settings.
    std::optional<std::vector<Setting>> settings;
    /// Not set if the user lacks the privilege to read the topic, or the broker is not DLog.
    std::optional<ColumnFiles> columns;
    /// Empty in those cases too, and if the topic is not tiered.
    std::vector<PartitionTier> tiers;
};

[[nodiscard]] port::Task<Result<TopicDescription>> describe_topic(Cluster& cluster,
                                                                  std::string name,
                                                                  Instant deadline);
[[nodiscard]] std::string topic_json(const TopicDescription& described);

/// A topic id as Kafka's tools print it: base64 with '-' and '_', without padding (RFC 4648 §5).
[[nodiscard]] std::string topic_id_text(TopicId id);
/// Names the source of a setting's value: "topic", "node", "every node", "start" or "default".
[[nodiscard]] std::string_view origin_name(ConfigOrigin origin);
[[nodiscard]] std::string setting_json(const Setting& setting);

/// A group's committed offset in one partition, and the member that the partition is assigned to.
struct Progress {
    PartitionName place;
    std::int64_t committed = -1;  ///< -1: nothing was committed
    std::int64_t end = 0;
    const MemberDescription* member = nullptr;
    /// The partition is sealed, and the group gets its children only after it has committed `end`.
    bool holds_children = false;

    [[nodiscard]] std::int64_t lag() const { return std::max<std::int64_t>(end - committed, 0); }
};

/// Like `list_offsets`, for partitions of several topics.
[[nodiscard]] port::Task<Result<std::map<PartitionName, std::int64_t>>> offsets_at(
    Cluster& cluster, std::set<PartitionName> places, Timestamp time, Instant deadline);

/// Returns the group's committed or assigned partitions, sorted. The entries point into `group`.
[[nodiscard]] port::Task<Result<std::vector<Progress>>> progress_of(Cluster& cluster,
                                                                    const GroupDescription* group,
                                                                    Instant deadline);
[[nodiscard]] std::string group_json(const GroupDescription& group,
                                     const std::vector<Progress>& all);

}  // namespace dlog::client
