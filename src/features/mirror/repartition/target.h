/// Pure functions that choose the new topic's settings in a repartitioning, and the partition of
/// each record.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "client/admin/admin.h"
#include "transfer/topics.h"

namespace dlog::repartition {

/// Returns the reason why the topic cannot be repartitioned by copying its records, or an empty
/// string if it can.
[[nodiscard]] std::string source_problem(const transfer::TopicDefinition& source);

/// Returns the copy's transactional id, which is also the consumer group that stores its progress.
[[nodiscard]] std::string writer_of(const std::string& target);

/// Returns true if retention may have deleted a partition's records before `start`. Retention is an
/// unlikely cause if all records before `copied_end` disappeared at once.
[[nodiscard]] bool may_be_retention(const transfer::TopicDefinition& source, Offset start,
                                    Offset copied_end);

/// Returns nothing if the topic is not compacted.
[[nodiscard]] std::optional<std::int64_t> tombstone_retention_ms(
    const transfer::TopicDefinition& source);

/// Defines the new topic as it is during the copy, when it accepts old timestamps and skips schema
/// validation. `origin` is its `mirror.origin`.
[[nodiscard]] client::NewTopic target_of(const transfer::TopicDefinition& source, std::string name,
                                         std::int32_t partition_count, const std::string& origin);
/// Returns the reason why a copy that was started with the settings `copy` cannot continue, or an
/// empty string if it can.
[[nodiscard]] std::string copy_problem(const transfer::TopicDefinition& source,
                                       const transfer::Settings& copy);
/// Returns the changes that turn the settings `copy` into those that `target_of` would choose now.
[[nodiscard]] std::vector<client::SettingChange> changes_to_follow(
    const transfer::TopicDefinition& source, const std::string& target,
    const transfer::Settings& copy);
/// Returns the setting changes that restore the values which `target_of` overrode during the copy.
[[nodiscard]] std::vector<client::SettingChange> last_changes(
    const transfer::TopicDefinition& source);

/// Chooses the new partition of each record.
class Router {
  public:
    Router(const transfer::TopicDefinition& source, std::int32_t partition_count);

    /// Returns the record's new partition. With a PRIMARY KEY, a record outside its key's partition
    /// is not a table row and must not replace one, so it goes to a wrong partition again, or
    /// nowhere if the new topic has only one.
    [[nodiscard]] std::optional<std::int32_t> route(std::optional<ByteView> key,
                                                    std::int32_t old_partition) const;

  private:
    bool is_keyed_;
    std::int32_t old_count_;
    std::int32_t new_count_;
};

}  // namespace dlog::repartition
