/// The members of a share group (KIP-932), and the assignment of partitions to them.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "coordination/group/assignors.h"
#include "coordination/group/managed_group.h"
#include "coordination/messages/group_records.h"

namespace dlog::coordination {

/// The member epoch of the commit into which the driver translates AlterShareGroupOffsets.
inline constexpr std::int32_t kShareResetEpoch = INT32_MIN;

/// Members own nothing: the leaders of the partitions hold the locks of records. An assignment
/// therefore needs no revocation, and members are only counted in the log. They join again after a
/// failover. Until they have, or a session timeout has passed, the group is not empty.
class ShareGroup final : public ManagedGroup {
  public:
    using Request = protocol::ShareGroupHeartbeatRequest;
    using Response = protocol::ShareGroupHeartbeatResponse;
    static constexpr std::string_view kType = "share";
    using ManagedGroup::ManagedGroup;

    /// Checks what does not depend on the group's state.
    [[nodiscard]] static std::expected<void, HeartbeatError> check(const Request& request);
    [[nodiscard]] std::expected<Response, HeartbeatError> heartbeat(Step& step,
                                                                    const ShareHeartbeat& input);
    [[nodiscard]] protocol::ShareGroupDescribeResponse::DescribedGroup describe(Step& step);
    void replay(const ShareGroupValue& value);

    /// True if the partition was added after the group first subscribed to its topic. The group
    /// then reads it from the start, whatever share.auto.offset.reset says.
    [[nodiscard]] bool is_added_later(TopicId topic, std::int32_t partition) const;
    /// Makes all partitions of the topic count as added later.
    void adopt_topic(TopicId topic) { first_counts_[topic] = 0; }
    /// Makes the topic count as new at the next subscription.
    void forget_topic(Step& step, TopicId topic);

    [[nodiscard]] std::string_view type() const override { return kType; }
    [[nodiscard]] std::string_view state() const override {
        return member_count() == 0 ? "Empty" : "Stable";
    }
    [[nodiscard]] std::size_t member_count() const override {
        return members_.size() + awaited_count_;
    }
    [[nodiscard]] bool is_subscribed(std::string_view topic) const override;
    [[nodiscard]] protocol::ErrorCode check_commit(const Commit& commit) const override;
    void begin(Step& step) override;
    void add_tombstones(Effects& effects) const override;

  private:
    struct Member {
        std::int32_t epoch = 0;
        std::string client_id;
        std::string host;
        std::optional<std::string> rack_id;
        std::set<std::string, std::less<>> topics;
        PartitionSet assignment;
        Instant deadline;
    };

    void expire_members(Step& step) override;
    void assign_if_stale(Step& step);
    void store(Step& step);

    std::map<std::string, Member, std::less<>> members_;
    /// The partition count of each topic when the group first subscribed to it.
    std::map<TopicId, std::int32_t> first_counts_;
    std::int32_t epoch_ = 0;
    /// The version of the topics that the assignment is for, or nullopt after members have changed.
    std::optional<std::uint64_t> assigned_version_;
    Instant next_assignment_at_;
    /// The members of the previous coordinator that have not joined again, and their deadline.
    std::size_t awaited_count_ = 0;
    Instant awaited_until_;
    std::size_t stored_count_ = 0;
};

}  // namespace dlog::coordination
