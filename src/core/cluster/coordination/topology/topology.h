/// Validates the topology of a Kafka Streams application, and derives its tasks (KIP-1071).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/messages/streams_group_heartbeat.h"

namespace dlog::topology {

using Topology = protocol::StreamsGroupHeartbeatRequest::Topology;
using Subtopology = protocol::StreamsGroupHeartbeatRequest::Subtopology;
using TopicInfo = protocol::StreamsGroupHeartbeatRequest::TopicInfo;

inline constexpr std::size_t kSubtopologiesMax = 1000;
/// The limit on the number of times that a topology names a topic or a topic setting.
inline constexpr std::size_t kTopicReferencesMax = 10'000;
inline constexpr std::int64_t kTasksMax = 20'000;

/// The values of status_code in a StreamsGroupHeartbeat response.
enum class StatusCode : std::int8_t {
    kMissingSourceTopics = 1,
    kIncorrectlyPartitionedTopics = 2,
    kMissingInternalTopics = 3,
    kShutdownApplication = 4,
    kAssignmentDelayed = 5,
};

struct Status {
    StatusCode code = StatusCode::kMissingSourceTopics;
    std::string detail;
    bool operator==(const Status&) const = default;
};

/// The tasks of one subtopology, which are numbered like the partitions of its source topics.
struct TaskGroup {
    std::string subtopology_id;
    std::int32_t count = 0;
    bool is_stateful = false;
    bool operator==(const TaskGroup&) const = default;
};

/// A topology, applied to the topics that exist.
struct Layout {
    /// Says why the application cannot run. If it is set, there are no tasks.
    std::optional<Status> status = {};
    std::vector<TaskGroup> tasks = {};
    /// The required partition counts of repartition and changelog topics, by name.
    std::map<std::string, std::int32_t, std::less<>> internal_partitions = {};
    /// The partition counts of source topics and repartition topics, by name.
    std::map<std::string, std::int32_t, std::less<>> input_partitions = {};
    /// The internal topics to create, with their partition counts set.
    std::vector<TopicInfo> missing_topics = {};
    bool operator==(const Layout&) const = default;
};

/// Returns the partition count of a topic, or 0 if it does not exist.
using PartitionCounts = std::function<std::int32_t(std::string_view topic)>;

/// Returns an error message if no set of topics could make the topology run.
[[nodiscard]] std::expected<void, std::string> check_topology(const Topology& topology);
/// Returns the names of all topics that the topology reads or writes through the group.
[[nodiscard]] std::set<std::string_view> topics_of(const Topology& topology);
/// Returns the source topics and repartition source topics.
[[nodiscard]] std::vector<std::string_view> inputs_of(const Subtopology& subtopology);
/// Requires a topology that passed `check_topology`.
[[nodiscard]] Layout lay_out(const Topology& topology, const PartitionCounts& partitions_of);

}  // namespace dlog::topology
