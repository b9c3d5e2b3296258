/// Offsets committed in transactions that are still open (KIP-98, KIP-447).
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "coordination/group/input.h"
#include "coordination/group/offsets.h"

namespace dlog::coordination {

/// Has no overhead while empty. As in Kafka, a later non-transactional commit for the same
/// partition wins, even if the transaction commits after it.
class PendingOffsets {
  public:
    struct Pending {
        CommittedOffset offset;
        /// A later commit outside the transaction has replaced it.
        bool is_outdated = false;
    };
    /// Keyed by topic and partition.
    using Partitions = std::map<std::pair<std::string, std::int32_t>, Pending>;
    using Producers = std::map<ProducerId, Partitions>;

    void put(ProducerId producer, std::string_view group_id, std::string_view topic,
             std::int32_t partition, CommittedOffset offset);
    /// Removes and returns the producer's pending offsets, by group.
    [[nodiscard]] std::vector<std::pair<std::string, Partitions>> take(ProducerId producer);

    /// Marks the partition's pending offsets as superseded by a non-transactional commit.
    void outdate(std::string_view group_id, std::string_view topic, std::int32_t partition);
    /// Returns false if the partition had no pending offset.
    bool remove(std::string_view group_id, std::string_view topic, std::int32_t partition);
    /// Removes the group's pending offsets. Adds a tombstone for each partition.
    void remove_group(std::string_view group_id, Effects& effects);
    /// Removes the topic's offsets of all groups. Adds a tombstone for each partition.
    void remove_topic(const DeletedTopic& topic, Effects& effects);

    [[nodiscard]] bool has(std::string_view group_id) const { return groups_.contains(group_id); }
    [[nodiscard]] bool has(std::string_view group_id, std::string_view topic,
                           std::int32_t partition) const;
    [[nodiscard]] std::vector<std::string> group_ids() const;
    [[nodiscard]] const auto& groups() const { return groups_; }

  private:
    using Groups = std::unordered_map<std::string, Producers, TextHash, std::equal_to<>>;
    void drop_empty(Groups::iterator group);

    Groups groups_;
};

}  // namespace dlog::coordination
