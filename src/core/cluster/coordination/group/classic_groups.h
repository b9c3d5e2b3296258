/// All classic groups, with their request and timeout handling.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "coordination/group/classic_group.h"
#include "coordination/group/deadlines.h"
#include "coordination/group/input.h"
#include "coordination/group/step.h"

namespace dlog::coordination {

/// Implements Kafka's classic group protocol, including KIP-62, KIP-345 and KIP-394. A missing
/// group is in Kafka's Dead state. Each pending JoinGroup or SyncGroup gets exactly one response:
/// when the group is ready, when its member sends another request, or when its member is removed.
class ClassicGroups {
  public:
    using Groups =
        std::unordered_map<std::string, std::unique_ptr<ClassicGroup>, TextHash, std::equal_to<>>;

    explicit ClassicGroups(Timetable& timetable) : timetable_(timetable) {}

    [[nodiscard]] ClassicGroup* find(std::string_view group_id);
    [[nodiscard]] const Groups& groups() const { return groups_; }
    /// Creates an empty group without writing a record. Its committed offsets imply that it exists.
    ClassicGroup& create(std::string_view group_id);
    /// Inserts the group, replacing any group with the same id.
    void put(std::unique_ptr<ClassicGroup> group);
    /// The group must have no pending requests.
    void erase(ClassicGroup& group);
    /// Starts the session timeouts of all members.
    void begin_sessions(Step& step);

    /// Validates the fields of a JoinGroup request, independent of group state.
    [[nodiscard]] static protocol::ErrorCode check(const GroupSettings& settings,
                                                   const protocol::JoinGroupRequest& request);
    void join(Step& step, const Join& join);
    void sync(Step& step, const Sync& sync);
    void beat(Step& step, const Heartbeat& beat);
    void leave(Step& step, const Leave& leave);
    /// Checks whether the sender may commit offsets, and if so renews its session.
    [[nodiscard]] protocol::ErrorCode admit_commit(Step& step, ClassicGroup& group,
                                                   const protocol::OffsetCommitRequest& request,
                                                   bool is_in_transaction);
    /// Adds a group downgraded from the consumer protocol, and makes its members rejoin.
    void take_over(Step& step, std::unique_ptr<ClassicGroup> group);
    /// Aborts a rebalance: waiting members must rejoin, and those never sent a response are
    /// removed.
    void abort_rebalance(Step& step, ClassicGroup& group);
    /// Handles the deadlines of this group that have passed.
    void expire_sessions(Step& step, ClassicGroup& group);

    [[nodiscard]] static protocol::DescribeGroupsResponse::DescribedGroup describe(
        const ClassicGroup& group, std::vector<Buffer>& backing);
    [[nodiscard]] std::uint64_t completed_rebalances() const { return completed_rebalances_; }

  private:
    // classic_join.cc
    void join_new_member(Step& step, ClassicGroup& group, const Join& join);
    void join_known_member(Step& step, ClassicGroup& group, const Join& join);
    void add_member(Step& step, ClassicGroup& group, const Join& join, std::string member_id);
    void update_member(Step& step, ClassicGroup& group, const Join& join, ClassicMember& member);
    void replace_static_member(Step& step, ClassicGroup& group, const Join& join,
                               const std::string& old_id);
    [[nodiscard]] static bool accepts(const Step& step, ClassicGroup& group,
                                      std::string_view member_id);

    // classic_membership.cc
    [[nodiscard]] protocol::ErrorCode admit_heartbeat(Step& step, const Heartbeat& beat);

    // classic_rebalance.cc
    void rebalance(Step& step, ClassicGroup& group);
    /// Starts or advances a rebalance after a membership change.
    void rebalance_or_complete(Step& step, ClassicGroup& group);
    void complete_join_if_ready(Step& step, ClassicGroup& group);
    void complete_join(Step& step, ClassicGroup& group);
    void on_join_time(Step& step, ClassicGroup& group);
    void on_sync_time(Step& step, ClassicGroup& group);
    /// Fails the member's pending requests with `error` and removes the member.
    void remove_member(Step& step, ClassicGroup& group, const std::string& member_id,
                       protocol::ErrorCode error);
    void reject_waiting(Step& step, ClassicGroup& group, ClassicMember& member,
                        protocol::ErrorCode error);
    void begin_session(Step& step, ClassicGroup& group, ClassicMember& member);
    void wake_by(ClassicGroup& group, Instant at) { timetable_.wake_by(at, group.id, group.slot); }

    Timetable& timetable_;
    Groups groups_;
    std::uint64_t completed_rebalances_ = 0;
};

/// From this JoinGroup version on, dynamic members first request a member id (KIP-394).
inline constexpr std::int16_t kFirstVersionWithMemberIdRequired = 4;
/// Returns how long a member may take to rejoin. Version 0 uses the session timeout instead.
[[nodiscard]] Duration rebalance_timeout(const protocol::JoinGroupRequest& request);
/// Builds a JoinGroup response for the group's current generation.
[[nodiscard]] protocol::JoinGroupResponse join_reply(const ClassicGroup& group,
                                                     std::string_view member_id);
/// Adds the member list to the leader's JoinGroup response.
void add_member_list(const ClassicGroup& group, protocol::JoinGroupResponse& response,
                     std::vector<Buffer>& backing);

}  // namespace dlog::coordination
