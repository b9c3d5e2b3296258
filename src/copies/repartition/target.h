/// Decides what the new topic of a repartitioning looks like, and where each record goes. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "client/admin/admin.h"
#include "transfer/topics.h"

namespace dlog::repartition {

/// Says why a copy of the topic's records would not be the same topic; empty if it would be.
[[nodiscard]] std::string fault_of_source(const transfer::TopicDefinition& source);

/// The copy's transactional id, and the name of the group that holds its progress.
[[nodiscard]] std::string writer_of(const std::string& target);

/// Whether retention may have deleted a partition's records before `start`. It is not the likely
/// cause if all records before `copied_end` are gone at once.
[[nodiscard]] bool may_be_retention(const transfer::TopicDefinition& source, Offset start,
                                    Offset copied_end);

/// Returns nothing if the topic is not compacted.
[[nodiscard]] std::optional<std::int64_t> tombstone_retention_ms(
    const transfer::TopicDefinition& source);

/// The new topic while it is filled: it takes old timestamps, and records that fit no schema.
/// `origin` is its `mirror.origin`.
[[nodiscard]] client::NewTopic target_of(const transfer::TopicDefinition& source, std::string name,
                                         std::int32_t partition_count, const std::string& origin);
/// Says why a copy that was begun with the settings `copy` cannot go on; empty if it can.
[[nodiscard]] std::string fault_of_copy(const transfer::TopicDefinition& source,
                                        const transfer::Settings& copy);
/// Turns the settings `copy` into those that `target_of` would choose now.
[[nodiscard]] std::vector<client::SettingChange> changes_to_follow(
    const transfer::TopicDefinition& source, const std::string& target,
    const transfer::Settings& copy);
/// Gives the new topic the settings that `target_of` has held back.
[[nodiscard]] std::vector<client::SettingChange> last_changes(
    const transfer::TopicDefinition& source);

/// Chooses the new partition of each record.
class Router {
  public:
    Router(const transfer::TopicDefinition& source, std::int32_t partition_count);

    /// If the topic has a PRIMARY KEY, a record outside its key's partition is no row, and must
    /// not replace one. It stays outside. Returns nothing if there is no other partition for it.
    [[nodiscard]] std::optional<std::int32_t> route(std::optional<ByteView> key,
                                                    std::int32_t old_partition) const;

  private:
    bool is_keyed_;
    std::int32_t old_count_;
    std::int32_t new_count_;
};

}  // namespace dlog::repartition
