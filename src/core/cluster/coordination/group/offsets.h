/// The committed offsets of all types of groups.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/ids.h"
#include "base/time.h"
#include "coordination/group/input.h"
#include "coordination/group/records.h"
#include "coordination/group/step.h"

namespace dlog::coordination {

struct CommittedOffset {
    std::int64_t offset = 0;
    std::int32_t leader_epoch = -1;
    std::string metadata;
    Timestamp committed_at;
    /// Set only by old clients. Otherwise the group's retention applies.
    Timestamp expires_at = kNoTimestamp;
    /// Zero if the record has no topic id.
    TopicId topic_id;
    /// `Topics::Topic::version` at the commit.
    std::int64_t topic_version = -1;
    ShareFields share = {};
    bool operator==(const CommittedOffset&) const = default;
    /// Returns false if the offset was committed for another topic with the same name.
    [[nodiscard]] bool may_be_of(TopicId topic) const {
        return topic_id.is_zero() || topic.is_zero() || topic_id == topic;
    }
    /// True if the topic has lost its name, or got it, since the commit. That deletes the offset,
    /// unless the group has no coordinator at that moment.
    [[nodiscard]] bool predates_name_of(const Topics::Topic& topic) const {
        return topic_version < topic.named_version;
    }
};

class Offsets {
  public:
    using Partitions = std::map<std::int32_t, CommittedOffset>;
    using Topics = std::map<std::string, Partitions, std::less<>>;
    using Groups = std::unordered_map<std::string, Topics, TextHash, std::equal_to<>>;

    [[nodiscard]] const Groups& groups() const { return groups_; }
    /// Returns null if the group has no offsets.
    [[nodiscard]] const Topics* find(std::string_view group_id) const;
    [[nodiscard]] const CommittedOffset* find(std::string_view group_id, std::string_view topic,
                                              std::int32_t partition) const;
    [[nodiscard]] std::uint64_t count() const { return count_; }

    void put(std::string_view group_id, std::string_view topic, std::int32_t partition,
             CommittedOffset offset);
    /// Returns false if the offset did not exist.
    bool remove(std::string_view group_id, std::string_view topic, std::int32_t partition);
    /// Removes all offsets of the group and adds a tombstone for each.
    void remove_group(std::string_view group_id, Effects& effects);
    /// Removes this topic's offsets from all groups and adds a tombstone for each. Offsets of other
    /// topics with the same name are kept.
    void remove_topic(const DeletedTopic& topic, Effects& effects);

  private:
    Groups groups_;
    std::uint64_t count_ = 0;
};

[[nodiscard]] GroupRecord offset_record(std::string_view group_id, std::string_view topic,
                                        std::int32_t partition, const CommittedOffset& offset);
[[nodiscard]] GroupRecord offset_tombstone(std::string_view group_id, std::string_view topic,
                                           std::int32_t partition);
[[nodiscard]] CommittedOffset offset_from_record(const OffsetCommitValue& value);

}  // namespace dlog::coordination
