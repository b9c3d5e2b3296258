/// The state of a Coordinator. All groups share one schedule of deadlines. Offsets are
/// stored separately from the groups.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "coordination/group/classic_groups.h"
#include "coordination/group/consumer_groups.h"
#include "coordination/group/coordinator.h"
#include "coordination/group/deadlines.h"
#include "coordination/group/decoded_record.h"
#include "coordination/group/managed_group.h"
#include "coordination/group/offsets.h"
#include "coordination/group/pending_offsets.h"
#include "coordination/group/step.h"

namespace dlog::coordination {

struct Coordinator::State {
    State(GroupSettings group_settings, std::uint64_t seed)
        : settings(std::move(group_settings)),
          random(seed),
          classic(timetable),
          consumer(timetable) {}

    // coordinator.cc
    void fold(Decoded<OffsetCommitKey, OffsetCommitValue>& record);
    void replay_pending(Decoded<OffsetCommitKey, OffsetCommitValue>& record, ProducerId producer);
    void fold(Decoded<GroupMetadataKey, GroupMetadataValue>& record);
    void fold(TombstoneOfUnknown&) {}
    template <class Key, class Value>
    void fold(Decoded<Key, Value>& record) {
        consumer.fold(record);
    }
    void handle(Step& step, const Join& join);
    void handle(Step& step, const Sync& sync);
    void handle(Step& step, const Heartbeat& beat);
    void handle(Step& step, const Leave& leave);
    void handle(Step& step, const Describe& describe);
    void handle(Step& step, const List& list);
    void handle(Step& step, const Delete& remove);
    void handle(Step& step, const ConsumerHeartbeat& beat);
    void handle(Step& step, const ConsumerDescribe& describe);
    void handle(Step& step, const Tick& tick);
    void resolve_type_conflicts();

    // migration.cc
    [[nodiscard]] bool may_upgrade(const ClassicGroup& group,
                                   const protocol::ConsumerGroupHeartbeatRequest& request) const;
    /// Converts the group for a joining member. Returns false and changes nothing if not allowed.
    [[nodiscard]] bool upgrade(Step& step, ClassicGroup& group,
                               const protocol::ConsumerGroupHeartbeatRequest& request);
    /// Converts the group to a classic one if only classic members remain. The group need not
    /// exist.
    void downgrade_if_due(Step& step, const std::string& group_id);

    // managed_requests.cc
    void fold(Decoded<ShareGroupKey, ShareGroupValue>& record);
    void fold(Decoded<StreamsGroupKey, StreamsGroupValue>& record);
    void fold(Decoded<StreamsMemberKey, StreamsMemberValue>& record);
    void handle(Step& step, const ShareHeartbeat& input);
    void handle(Step& step, const ShareDescribe& input);
    void handle(Step& step, const WriteShareProgress& input);
    void handle(Step& step, const ReadShareProgress& input);
    void handle(Step& step, const StreamsHeartbeat& input);
    void handle(Step& step, const StreamsDescribe& input);
    [[nodiscard]] ManagedGroup* find_managed(std::string_view group_id) const;
    template <class Group>
    Group& find_or_create(const std::string& group_id);
    template <class Group>
    [[nodiscard]] std::expected<Group*, HeartbeatError> group_for(Step& step,
                                                                  const std::string& group_id,
                                                                  std::int32_t member_epoch);
    /// Turns an empty streams group into an empty classic group. Returns false if the id belongs to
    /// a share group, or to a streams group with members.
    [[nodiscard]] bool yield_to_consumers(Step& step, const std::string& group_id);
    [[nodiscard]] const CommittedOffset* find_share_offset(std::string_view group_id,
                                                           const Topics::Topic& topic,
                                                           std::int32_t partition) const;
    void forget_share_topic(Step& step, std::string_view group_id, std::string_view name);

    // offset_requests.cc
    void handle(Step& step, const Commit& commit);
    void handle(Step& step, const EndTransaction& end);
    void handle(Step& step, const FetchOffsets& fetch);
    void handle(Step& step, const DeleteOffsets& remove);
    void handle(Step& step, const TopicsDeleted& deleted);
    [[nodiscard]] protocol::ErrorCode admit_commit(Step& step, const Commit& commit);
    void end_transaction(ProducerId producer, bool is_commit);
    /// Returns for each topic whether a member of the group subscribes to it. The group must exist.
    [[nodiscard]] std::vector<bool> subscribed(std::string_view group_id,
                                               const std::vector<std::string_view>& names);
    void expire_offsets(Step& step);
    /// Returns the number of offsets examined.
    std::size_t expire_offsets_of(Step& step, const std::string& group_id);

    GroupSettings settings;
    Random random;
    Timetable timetable;
    ClassicGroups classic;
    ConsumerGroups consumer;
    /// A group is in only one of `classic`, `consumer` and `managed`.
    std::map<std::string, std::unique_ptr<ManagedGroup>, std::less<>> managed;
    Offsets offsets;
    PendingOffsets pending;

    Instant next_expiry = kNever;
    /// The groups that the current expiry pass has not yet examined.
    std::vector<std::string> to_expire;
};

}  // namespace dlog::coordination
