/// Functions that administer topics and settings. Each sends one request, and retries after
/// transport failures if that is safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "client/cluster.h"
#include "client/consumer/read_committed.h"
#include "client/error.h"
#include "port/task.h"

namespace dlog::client {

struct NewTopic {
    std::string name;
    std::int32_t partition_count = -1;  ///< -1: the broker's num.partitions
    std::int16_t replication_factor = -1;
    std::vector<std::pair<std::string, std::string>> configs;
};

/// The outcome for one of several topics.
struct TopicOutcome {
    std::string name;
    Result<void> result;
};

[[nodiscard]] port::Task<Result<std::vector<TopicOutcome>>> create_topics(
    Cluster& cluster, std::vector<NewTopic> topics, Instant deadline);
[[nodiscard]] port::Task<Result<std::vector<TopicOutcome>>> delete_topics(
    Cluster& cluster, std::vector<std::string> names, Instant deadline);

/// Increases the topic's number of partitions to `count`. With `parents`, it begins to split one
/// partition of a topic with partitioning=range, or to merge two; `count` must then include exactly
/// the children.
[[nodiscard]] port::Task<Result<void>> create_partitions(Cluster& cluster, std::string topic,
                                                         std::int32_t count, Instant deadline,
                                                         std::vector<std::int32_t> parents = {});

/// The possible values of the config_source field of DescribeConfigs.
enum class ConfigOrigin : std::int8_t {
    kTopic = 1,
    kDynamicBroker = 2,
    kDynamicDefaultBroker = 3,
    kStaticBroker = 4,
    kDefault = 5,
    kClientMetrics = 7,
    kGroup = 8,
};

struct Setting {
    std::string name;
    std::optional<std::string> value;
    ConfigOrigin origin = ConfigOrigin::kDefault;
    bool is_read_only = false;
};

/// The topic or broker that settings belong to.
struct ConfigTarget {
    /// The numbers are Kafka's resource types, except for DLog's kTenant.
    enum class Kind : std::int8_t {
        kTopic = 2,
        kBroker = 4,
        kClientMetrics = 16,
        kGroup = 32,
        kTenant = 103
    };
    Kind kind = Kind::kTopic;
    /// The name of a topic, subscription or group, a broker id, or empty for all brokers.
    std::string name;

    [[nodiscard]] std::string text() const;
};

[[nodiscard]] port::Task<Result<std::vector<Setting>>> describe_settings(Cluster& cluster,
                                                                         ConfigTarget target,
                                                                         Instant deadline);

/// Returns the names of the resources of this kind that have settings (KIP-1142).
[[nodiscard]] port::Task<Result<std::vector<std::string>>> list_config_resources(
    Cluster& cluster, ConfigTarget::Kind kind, Instant deadline);

/// The new value of a setting. Without a value, the setting returns to its default.
struct SettingChange {
    std::string name;
    std::optional<std::string> value;
};

/// Changes all settings or none. With `validate_only` nothing is changed, but the errors are those
/// that the change would have.
[[nodiscard]] port::Task<Result<void>> alter_settings(Cluster& cluster, ConfigTarget target,
                                                      std::vector<SettingChange> changes,
                                                      bool validate_only, Instant deadline);

/// The special timestamps of ListOffsets.
inline constexpr Timestamp kLatestOffset{-1};
inline constexpr Timestamp kEarliestOffset{-2};

struct ListedOffset {
    std::int32_t partition = 0;
    /// kNoOffset if no record has a timestamp at or after the requested time.
    Offset offset = kNoOffset;
    Timestamp timestamp = kNoTimestamp;
};

/// Returns, for each of `partitions`, the offset of the first record at or after `time`, or the
/// earliest or latest offset. Queries the leaders, and retries during leader changes. With
/// kReadCommitted, the latest offset is the last stable offset.
[[nodiscard]] port::Task<Result<std::vector<ListedOffset>>> list_offsets(
    Cluster& cluster, std::string topic, std::vector<std::int32_t> partitions, Timestamp time,
    Instant deadline, Isolation isolation = Isolation::kReadUncommitted);

}  // namespace dlog::client
