/// A streams group (KIP-1071): the coordinator assigns the tasks of a Kafka Streams application.
///
/// Members converge on the target assignment as those of a consumer group do (KIP-848):
/// 1. A change of the members, of the tasks or of the number of standbys increments the group
/// epoch,
///    and yields a new target assignment.
/// 2. A member that holds tasks outside its target is told to revoke them, and keeps its epoch.
/// 3. Once it reports that it has done so, it gets the group epoch, and those tasks of its target
/// that
///    no other member still holds. It gets the rest in later heartbeats.
///
/// A task is therefore active on at most one member, and a process has it in at most one role.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coordination/group/managed_group.h"
#include "coordination/messages/group_records.h"
#include "coordination/topology/task_assignor.h"
#include "coordination/topology/topology.h"

namespace dlog::coordination {

class StreamsGroup final : public ManagedGroup {
  public:
    using Request = protocol::StreamsGroupHeartbeatRequest;
    using Response = protocol::StreamsGroupHeartbeatResponse;
    using Described = protocol::StreamsGroupDescribeResponse::DescribedGroup;
    static constexpr std::string_view kType = "streams";
    using ManagedGroup::ManagedGroup;

    /// Checks what does not depend on the group's state.
    [[nodiscard]] static std::expected<void, HeartbeatError> check(const Request& request,
                                                                   const GroupSettings& settings);
    [[nodiscard]] std::expected<StreamsHeartbeatReply, HeartbeatError> heartbeat(
        Step& step, const StreamsHeartbeat& input);
    [[nodiscard]] Described describe() const;

    /// Returns false, and changes nothing, if the record's topology is invalid.
    [[nodiscard]] bool replay(const StreamsGroupValue& value);
    /// `value` is null for a tombstone.
    void replay(const std::string& member_id, const StreamsMemberValue* value);

    [[nodiscard]] std::string_view type() const override { return kType; }
    [[nodiscard]] std::string_view state() const override;
    [[nodiscard]] std::size_t member_count() const override { return members_.size(); }
    [[nodiscard]] bool is_subscribed(std::string_view topic) const override;
    [[nodiscard]] protocol::ErrorCode check_commit(const Commit& commit) const override;
    void begin(Step& step) override;
    void add_tombstones(Effects& effects) const override;

  private:
    struct Member {
        /// The stored state, except that its task lists are empty.
        StreamsMemberValue info;
        topology::TaskAssignment assigned;
        topology::TaskAssignment revoking;
        /// The target is not stored. After a failover, it is computed again from `assigned`.
        topology::TaskAssignment target;
        Instant session_deadline;
        Instant revocation_deadline = kNever;
        /// From this time on, the member must join again while internal topics are missing.
        Instant rejoin_at = {};
    };
    using Members = std::map<std::string, Member, std::less<>>;

    // streams_group.cc
    [[nodiscard]] std::expected<Member*, HeartbeatError> join(Step& step, const Request& request);
    [[nodiscard]] std::expected<Member*, HeartbeatError> find_member(const Request& request);
    void update_target(Step& step, const OwnSettings& own);
    [[nodiscard]] bool reconcile(Step& step, Member& member, const Request& request);
    [[nodiscard]] topology::TaskAssignment free_tasks(const Member& member) const;
    void remove(Step& step, Members::iterator member);
    void expire_members(Step& step) override;
    void store_group(Step& step) const;
    void store_member(Step& step, const std::string& member_id, const Member& member) const;

    // streams_messages.cc
    void set_topology(topology::Topology topology);
    [[nodiscard]] topology::TaskAssignment reported_tasks(const Request& request) const;
    template <class TaskIds>
    [[nodiscard]] std::vector<TaskIds> task_ids(const std::set<topology::Task>& tasks) const;
    void add_tasks(const Member& member, Response& response) const;
    void add_statuses(Instant now, Response& response) const;
    void add_endpoints(Response& response) const;

    topology::Topology topology_;
    std::map<std::string, std::int32_t, std::less<>> subtopology_indexes_;
    std::set<std::string, std::less<>> input_topics_;
    topology::Layout layout_;
    /// The version of the topics that `layout_` is for.
    std::optional<std::uint64_t> layout_version_;
    Members members_;
    std::int32_t epoch_ = 0;
    std::int32_t standby_count_ = 0;
    bool is_target_stale_ = true;
    /// A group that was empty waits until this time for further members.
    Instant assigns_from_;
    /// A member has requested that all members stop. It lasts until the group is empty.
    bool is_shutting_down_ = false;
    /// Changes whenever the tasks at an endpoint for interactive queries change.
    std::int32_t endpoint_epoch_ = 1;
};

}  // namespace dlog::coordination
