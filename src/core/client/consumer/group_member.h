/// Consumer group membership: joins, receives partitions, sends heartbeats and leaves. In the
/// classic protocol the group leader assigns the partitions; with KIP-848 the broker does.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/admin/groups.h"
#include "client/cluster.h"
#include "client/consumer/assignors.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::client {

enum class GroupProtocol : std::uint8_t { kClassic, kConsumer };

/// The assignors that a member of a classic group offers. The members agree on one. Retained
/// partitions can be read during a rebalance only if all assignors of all members are cooperative.
enum class OfferedAssignors : std::uint8_t {
    kRange,
    kCooperativeSticky,
    kRangeOrCooperativeSticky,  ///< Java's default. Lets a group migrate between the two.
};

struct GroupMemberConfig {
    std::string group;
    /// Makes it a static member (KIP-345), which keeps its partitions through a restart.
    std::optional<std::string> instance_id;
    GroupProtocol protocol = GroupProtocol::kClassic;
    OfferedAssignors assignors = OfferedAssignors::kRangeOrCooperativeSticky;
    /// These two apply only to the classic protocol. With KIP-848 the broker sets them.
    Duration session_timeout = seconds(45);
    Duration heartbeat_interval = seconds(3);
    /// A member that is not polled for this long gives up its partitions.
    Duration poll_interval_max = seconds(300);
};

/// Receives rebalance callbacks. The member waits for each coroutine, but keeps sending heartbeats.
class GroupListener {
  public:
    /// The member releases these partitions when this returns. Until then it can still commit them.
    virtual port::Task<void> revoked(TopicPartitions partitions) = 0;
    /// These partitions may already belong to other members.
    virtual port::Task<void> lost(TopicPartitions partitions) = 0;
    /// Reports the partitions that a completed rebalance has added, possibly none.
    virtual port::Task<void> assigned(TopicPartitions added) = 0;
    /// The coordinator rejected this member. It retries, unless its instance id was fenced.
    virtual void failed(Error error) = 0;
    [[nodiscard]] virtual Instant last_poll() const = 0;

  protected:
    ~GroupListener() = default;
};

/// Belongs to one core. Call `start` once. Before destroying it, wait until no listener coroutine
/// is suspended, and `co_await close()` or `leave()`.
class GroupMember {
  public:
    GroupMember(Cluster& cluster, GroupMemberConfig config, GroupListener& listener);
    GroupMember(const GroupMember&) = delete;
    GroupMember& operator=(const GroupMember&) = delete;

    void start();
    /// Replaces the earlier subscription. With no topics, the member waits.
    void subscribe(std::vector<std::string> topics);
    /// Subscribes to all topics whose whole names match `pattern`, which must pass check_pattern.
    /// In the classic protocol this member matches non-internal topics when it joins and whenever
    /// its metadata is stale. With KIP-848 the broker matches them.
    void subscribe_pattern(std::string pattern);
    /// Call it on the first poll after a long pause, because the member waits for that poll to
    /// rejoin.
    void wake_up() { changed_.notify_all(); }

    [[nodiscard]] port::Task<Result<void>> commit(std::vector<CommittedOffset> offsets,
                                                  Instant deadline);
    /// Stops all work and leaves the group. A classic static member sends no LeaveGroup, so that it
    /// keeps its partitions until it returns.
    [[nodiscard]] port::Task<Result<void>> leave(Instant deadline);
    /// Stops without leaving the group. The coordinator removes the member after the session
    /// timeout.
    [[nodiscard]] port::Task<void> close();

    /// The generation, or the member's epoch; -1 outside the group.
    [[nodiscard]] std::int32_t generation() const { return generation_; }
    /// Returns the member's current identity for offset commits.
    [[nodiscard]] Committer committer() const {
        return {member_id_, config_.instance_id, generation_};
    }

  private:
    /// How an error in a response affects the membership.
    enum class Verdict : std::uint8_t { kFine, kRejoin, kLost, kAgain, kRefused };

    static port::Task<void> run(GroupMember* self, port::Gate::Hold hold);
    static port::Task<void> beat(GroupMember* self, port::Gate::Hold hold);
    void end();
    void resubscribe();
    [[nodiscard]] bool has_pattern() const { return pattern_ && !pattern_->empty(); }
    [[nodiscard]] bool is_subscribed() const { return has_pattern() || !topics_.empty(); }
    [[nodiscard]] bool is_classic() const { return config_.protocol == GroupProtocol::kClassic; }
    [[nodiscard]] bool comes_back() const { return is_classic() && config_.instance_id; }
    [[nodiscard]] bool is_late() const;
    [[nodiscard]] Verdict judge(const Error& error);
    [[nodiscard]] port::Task<Result<ConnectionPtr>> connect();
    void lose();
    port::Task<void> report_loss();
    port::Task<void> take(TopicPartitions assigned);
    port::Task<Result<void>> send_leave(Instant deadline);

    // The classic protocol.
    [[nodiscard]] bool is_cooperative() const {
        return config_.assignors == OfferedAssignors::kCooperativeSticky;
    }
    port::Task<void> join();
    port::Task<Result<TopicPartitions>> join_and_sync();
    template <class Joined>
    port::Task<Result<Assignments>> decide(Joined joined);
    port::Task<Result<PartitionCounts>> count_partitions(std::vector<std::string> topics);
    port::Task<void> check_partition_counts();
    port::Task<Result<void>> match_topics();
    port::Task<void> check_topic_pattern();
    port::Task<Result<void>> heartbeat();

    // The consumer protocol (KIP-848).
    port::Task<Result<void>> consumer_heartbeat();
    template <class Topics>
    port::Task<bool> learn_target(Topics topics);

    Cluster& cluster_;
    const GroupMemberConfig config_;
    GroupListener& listener_;
    /// In the classic protocol with a pattern: the topics that matched at `matched_at_`.
    std::vector<std::string> topics_;
    /// Empty: the pattern was removed, which must be sent to the broker. Not set: there never was
    /// one.
    std::optional<std::string> pattern_;
    Instant matched_at_;
    std::string member_id_;
    std::int32_t generation_ = -1;
    TopicPartitions owned_;
    ConnectionPtr coordinator_;  ///< Not shared, because a JoinGroup blocks later requests.
    Instant last_heard_;
    Duration heartbeat_interval_;
    bool must_join_ = true;
    bool is_joining_ = false;  ///< No heartbeats are sent while this is true.
    bool is_lost_ = false;
    bool is_fenced_ = false;
    bool is_ending_ = false;
    Backoff backoff_;
    /// The partition counts on which the leader based its assignment.
    std::optional<PartitionCounts> counts_;
    std::vector<std::string> counted_topics_;
    /// `target_` is the broker's assignment. `must_beat_` forces an immediate heartbeat.
    TopicPartitions target_;
    bool must_beat_ = false;
    bool is_subscription_sent_ = false;
    port::Notifier changed_;
    port::Gate gate_;
};

}  // namespace dlog::client
