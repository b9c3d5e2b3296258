/// All consumer groups (KIP-848), with their request and timeout handling.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "coordination/group/consumer_group.h"
#include "coordination/group/deadlines.h"
#include "coordination/group/decoded_record.h"
#include "coordination/group/input.h"
#include "coordination/group/step.h"
#include "protocol/messages/consumer_protocol.h"

namespace dlog::coordination {

/// The partitions that a member reports as its own.
using OwnedPartitions = std::vector<protocol::ConsumerGroupHeartbeatRequest::TopicPartitions>;

struct GroupError {
    protocol::ErrorCode code = protocol::ErrorCode::kNone;
    std::string message;
};

/// Implements KIP-848. Each heartbeat may change its member's subscription, updates the target
/// assignment and reconciles that member by one step (see consumer_reconcile.cc). A missing group
/// is in Kafka's Dead state.
class ConsumerGroups {
  public:
    using Groups =
        std::unordered_map<std::string, std::unique_ptr<ConsumerGroup>, TextHash, std::equal_to<>>;

    explicit ConsumerGroups(Timetable& timetable) : timetable_(timetable) {}

    [[nodiscard]] ConsumerGroup* find(std::string_view group_id);
    [[nodiscard]] const Groups& groups() const { return groups_; }
    /// The group must have no members.
    void erase(ConsumerGroup& group);

    /// Replays one log record.
    template <class Key, class Value>
    void fold(Decoded<Key, Value>& record) {
        if (record.value) {
            fold(record.key, &*record.value);
        } else if (find(record.key.group_id) != nullptr) {
            fold(record.key, static_cast<Value*>(nullptr));
        }
    }
    /// Starts the session timeouts of all members.
    void begin_sessions(Step& step);
    void begin_sessions(Step& step, ConsumerGroup& group);

    /// Validates the fields of a heartbeat request, independent of group state.
    [[nodiscard]] static std::optional<GroupError> check(
        const GroupSettings& settings, const protocol::ConsumerGroupHeartbeatRequest& request);
    /// The request must have passed check(), and no classic group with its id may have members.
    void beat(Step& step, const ConsumerHeartbeat& beat);
    // Requests from classic members of a consumer group (KIP-848); see consumer_bridge.cc. They are
    // reconciled like other members: JoinGroup acts as a full heartbeat, the member epoch serves as
    // the generation, and SyncGroup returns the assignment. No member is the leader.
    void join(Step& step, ConsumerGroup& group, const Join& join);
    void sync(Step& step, ConsumerGroup& group, const Sync& sync);
    void beat(Step& step, ConsumerGroup& group, const Heartbeat& beat);
    /// Removes classic members, and static members that an operator names by instance id.
    void leave(Step& step, ConsumerGroup& group, const Leave& leave);
    /// Handles the deadlines of this group that have passed.
    void expire_sessions(Step& step, ConsumerGroup& group);

    /// Checks whether the sender may commit any offsets.
    [[nodiscard]] static protocol::ErrorCode check_commit(
        ConsumerGroup& group, const protocol::OffsetCommitRequest& request, std::int16_t version);
    /// Checks whether the sender may commit this partition. It may not if the partition was
    /// assigned to it, possibly from another member, after the epoch in the request.
    [[nodiscard]] static protocol::ErrorCode check_commit(
        ConsumerGroup& group, const protocol::OffsetCommitRequest& request, TopicId topic,
        std::int32_t partition);
    [[nodiscard]] static protocol::ErrorCode check_fetch(
        ConsumerGroup& group, const protocol::OffsetFetchRequest::OffsetFetchRequestGroup& request);

    [[nodiscard]] static protocol::ConsumerGroupDescribeResponse::DescribedGroup describe(
        const Step& step, const ConsumerGroup& group);
    /// Converts a classic group to a consumer group and writes all its records. Returns null if a
    /// member's subscription or assignment is malformed. Does not modify `classic`.
    ConsumerGroup* adopt(Step& step, const ClassicGroup& classic);

    [[nodiscard]] std::uint64_t rebalances() const { return rebalances_; }

  private:
    using Request = protocol::ConsumerGroupHeartbeatRequest;
    using Response = protocol::ConsumerGroupHeartbeatResponse;

    ConsumerGroup& get(const std::string& group_id);

    // Defined in consumer_replay.cc. A null value is a tombstone.
    void fold(const ConsumerGroupMetadataKey& key, ConsumerGroupMetadataValue* value);
    void fold(const ConsumerGroupTargetAssignmentMetadataKey& key,
              ConsumerGroupTargetAssignmentMetadataValue* value);
    void fold(const ConsumerGroupMemberMetadataKey& key, ConsumerGroupMemberMetadataValue* value);
    void fold(const ConsumerGroupTargetAssignmentMemberKey& key,
              ConsumerGroupTargetAssignmentMemberValue* value);
    void fold(const ConsumerGroupCurrentMemberAssignmentKey& key,
              ConsumerGroupCurrentMemberAssignmentValue* value);
    void fold(const ConsumerGroupRegularExpressionKey& key,
              ConsumerGroupRegularExpressionValue* value);
    /// Ignores partition metadata records, which only Kafka before 4.1 needs.
    void fold(const ConsumerGroupPartitionMetadataKey&, ConsumerGroupPartitionMetadataValue*) {}

    // consumer_bridge.cc
    [[nodiscard]] std::expected<protocol::JoinGroupResponse, protocol::ErrorCode> admit_join(
        Step& step, ConsumerGroup& group, const Join& join);
    [[nodiscard]] protocol::ErrorCode admit_sync(Step& step, ConsumerGroup& group,
                                                 const protocol::SyncGroupRequest& request);
    [[nodiscard]] protocol::ErrorCode admit_heartbeat(Step& step, ConsumerGroup& group,
                                                      const protocol::HeartbeatRequest& request);
    /// Starts the timeout within which a classic member must rejoin.
    void await_join(Step& step, ConsumerGroup& group, ConsumerMember& member);

    // consumer_heartbeat.cc
    [[nodiscard]] std::expected<Response, GroupError> stay(Step& step,
                                                           const ConsumerHeartbeat& beat);
    [[nodiscard]] std::expected<Response, GroupError> leave(Step& step, const Request& request);
    /// Creates or updates the member from its heartbeat. Returns true if the group needs a new
    /// target assignment.
    [[nodiscard]] bool update_member(Step& step, ConsumerGroup& group,
                                     const ConsumerHeartbeat& beat, ConsumerMember*& member);
    /// Like update_member(), but takes a profile of either protocol and the member's new id.
    [[nodiscard]] bool put_member(Step& step, ConsumerGroup& group, const std::string& id,
                                  ConsumerMember::Profile profile, ConsumerMember*& member);
    /// Restarts the member's session timeout.
    void begin_session(Step& step, const ConsumerGroup& group, ConsumerMember& member);
    /// Reconciles the member by one step toward its target assignment.
    void advance(Step& step, ConsumerGroup& group, ConsumerMember& member,
                 const OwnedPartitions* owned);
    void remove(Step& step, ConsumerGroup& group, const std::vector<std::string>& member_ids);

    // consumer_reconcile.cc
    /// Bumps the group epoch if `must_change` is set or the subscribed topics have changed.
    void update_epoch(Step& step, ConsumerGroup& group, bool must_change);
    /// Re-evaluates the patterns that are due. Returns true if any result changed.
    [[nodiscard]] bool match_patterns(Step& step, ConsumerGroup& group);
    void assign(Step& step, ConsumerGroup& group);
    void wake_by(ConsumerGroup& group, Instant at) { timetable_.wake_by(at, group.id, group.slot); }

    Timetable& timetable_;
    Groups groups_;
    std::uint64_t rebalances_ = 0;
};

/// Converts an assignment to the classic protocol's format, omitting deleted topics.
[[nodiscard]] protocol::ConsumerProtocolAssignment embedded_assignment(
    const HeldPartitions& partitions, const Topics& topics);

/// Returns the assignor that most members request. Ties go to the first one in the settings.
[[nodiscard]] std::string_view assignor_name(const ConsumerGroup& group,
                                             const GroupSettings& settings);

/// Computes the member's next reconciliation step. `owned` is null if the member did not report its
/// partitions.
[[nodiscard]] ConsumerMember::Progress next_progress(const ConsumerGroup& group,
                                                     const ConsumerMember& member,
                                                     const OwnedPartitions* owned);

}  // namespace dlog::coordination
