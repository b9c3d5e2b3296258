/// Creates, deletes, describes and alters topics. Not included by <dlog/client.h>. Calls block
/// until the broker responds or `ClientOptions::request_timeout` expires.
///
///     dlog::Admin admin = client.admin();
///     if (auto made = admin.create_topic({.name = "orders", .partitions = 6}); !made) …
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "dlog/result.h"
#include "dlog/time.h"

namespace dlog {

namespace sdk {
class Core;
}

/// A topic setting. `create_topic` ignores `is_default`, and sends an unset value as empty.
struct ConfigEntry {
    std::string name;
    std::optional<std::string> value;  ///< Not set if the value is null or sensitive.
    bool is_default = true;            ///< True if the topic does not override the setting.
};

/// The name, size and setting overrides of a topic to create.
struct NewTopic {
    std::string name;
    std::int32_t partitions = -1;          ///< -1: the broker's num.partitions
    std::int16_t replication_factor = -1;  ///< -1: the broker's default.replication.factor
    std::vector<ConfigEntry> configs = {};
};

/// The metadata of one partition.
struct PartitionDescription {
    std::int32_t partition = 0;
    std::int32_t leader = -1;  ///< The leader's node id, or -1 if there is no leader.
    std::int32_t leader_epoch = -1;
};

/// The metadata of one topic. `partitions` is indexed by partition number.
struct TopicDescription {
    std::string name;
    bool is_internal = false;
    std::vector<PartitionDescription> partitions;
};

/// Sets a topic setting to `value`, or resets it to the broker's default if `value` is not set.
struct ConfigChange {
    std::string name;
    std::optional<std::string> value;
};

/// The result of an offset lookup. `timestamp` is the record's, and is meant for `offsets_at`.
struct PartitionOffset {
    std::int32_t partition = 0;
    /// -1 if no record has a timestamp at or after the requested time.
    std::int64_t offset = -1;
    TimePoint timestamp;
};

/// Administers topics. Thread-safe. It shares the connections of its `Client`, and returns kClosed
/// once that is destroyed. If the broker rejects a request, the error is kBroker with the Kafka
/// error code. After kTimedOut or kDisconnected, a change may or may not have been applied.
class Admin {
  public:
    Admin(Admin&& other) noexcept;
    Admin& operator=(Admin&& other) noexcept;
    ~Admin();

    /// Fails with TOPIC_ALREADY_EXISTS (code 36) if the topic exists. The request is not retried.
    [[nodiscard]] Result<void> create_topic(NewTopic topic);
    /// Deletes the topic and its records. The request is not retried.
    [[nodiscard]] Result<void> delete_topic(std::string_view name);
    /// Returns all topics, including internal ones, sorted by name.
    [[nodiscard]] Result<std::vector<TopicDescription>> list_topics();
    /// Fetches fresh metadata. Fails with UNKNOWN_TOPIC_OR_PARTITION (code 3) for an unknown topic.
    [[nodiscard]] Result<TopicDescription> describe_topic(std::string_view name);
    /// Increases the total number of partitions to `count` (KIP-195). The request is not retried.
    [[nodiscard]] Result<void> create_partitions(std::string_view topic, std::int32_t count);

    /// Returns all settings of the topic, including defaults.
    [[nodiscard]] Result<std::vector<ConfigEntry>> describe_configs(std::string_view topic);
    /// Applies all changes or none, and leaves other settings unchanged (KIP-339).
    [[nodiscard]] Result<void> alter_configs(std::string_view topic,
                                             std::span<const ConfigChange> changes);

    /// Each returns one offset per partition, in partition order: `first_offsets` the log start
    /// offset, `end_offsets` the high watermark, and `offsets_at` the offset of the first record
    /// with a timestamp at or after `time` (KIP-79).
    [[nodiscard]] Result<std::vector<PartitionOffset>> first_offsets(std::string_view topic);
    [[nodiscard]] Result<std::vector<PartitionOffset>> end_offsets(std::string_view topic);
    [[nodiscard]] Result<std::vector<PartitionOffset>> offsets_at(std::string_view topic,
                                                                  TimePoint time);

  private:
    friend class Client;
    explicit Admin(sdk::Core* core);
    sdk::Core* core_ = nullptr;
};

}  // namespace dlog
