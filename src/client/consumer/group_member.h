/// A consumer's membership of a group: joins, receives partitions, sends heartbeats, leaves. In the
/// classic protocol the member that leads the group assigns the partitions; in the new one
/// (KIP-848) the broker does.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"
#include "client/consumer/assignors.h"
#include "client/cluster.h"
#include "client/admin/groups.h"
#include "port/sync.h"
#include "port/task.h"

namespace dlog::client {

enum class GroupProtocol : std::uint8_t { kClassic, kConsumer };

/// The assignors that a member of a classic group offers. The members agree on one. Partitions that
/// stay can be read during a rebalance only if all assignors of all members are cooperative.
enum class OfferedAssignors : std::uint8_t {
    kRange,
    kCooperativeSticky,
    kRangeOrCooperativeSticky,  ///< Java's default. Lets a group move from one to the other.
};

struct GroupMemberConfig {
    std::string group;
    /// Makes it a static member (KIP-345), which keeps its partitions through a restart.
    std::optional<std::string> instance_id;
    GroupProtocol protocol = GroupProtocol::kClassic;
    OfferedAssignors assignors = OfferedAssignors::kRangeOrCooperativeSticky;
    /// Used by the classic protocol; in the new one the broker decides both.
    Duration session_timeout = seconds(45);
    Duration heartbeat_interval = seconds(3);
    /// A member that is not polled for this long gives up its partitions.
    Duration poll_interval_max = seconds(300);
};

/// Is told of a member's partitions. The member waits for each coroutine; heartbeats continue.
class GroupListener {
  public:
    /// The member gives these partitions up when this returns. Until then its commits count.
    virtual port::Task<void> revoked(TopicPartitions partitions) = 0;
    /// Other members have these partitions already.
    virtual port::Task<void> lost(TopicPartitions partitions) = 0;
    /// A rebalance is over: the member got these partitions in addition, possibly none.
    virtual port::Task<void> assigned(TopicPartitions added) = 0;
    /// The group refuses this member. It retries, unless another has taken its instance id.
    virtual void failed(Error error) = 0;
    [[nodiscard]] virtual Instant last_poll() const = 0;

  protected:
    ~GroupListener() = default;
};

/// Belongs to one core. Call `start` once. Before it is destroyed, `co_await close()` or `leave()`,
/// when no coroutine of the listener waits any more.
class GroupMember {
  public:
    GroupMember(Cluster& cluster, GroupMemberConfig config, GroupListener& listener);
    GroupMember(const GroupMember&) = delete;
    GroupMember& operator=(const GroupMember&) = delete;

    void start();
    /// Replaces the earlier subscription. With no topics, the member waits.
    void subscribe(std::vector<std::string> topics);
    /// Subscribes to all topics whose whole names match `pattern`, which check_pattern must allow.
    /// In the classic protocol this member looks for them when it joins and whenever metadata is
    /// too old, and leaves out internal ones; in the new one the broker looks for them.
    void subscribe_pattern(std::string pattern);
    /// Call it if the member may wait for this event: a poll after a long pause.
    void wake_up() { changed_.notify_all(); }

    [[nodiscard]] port::Task<Result<void>> commit(std::vector<CommittedOffset> offsets,
                                                  Instant deadline);
    /// Ends all work and tells the group. A classic static member does not tell it, so that its
    /// partitions wait for its return.
    [[nodiscard]] port::Task<Result<void>> leave(Instant deadline);
    /// Ends without telling the group, which notices after the session timeout.
    [[nodiscard]] port::Task<void> close();

    [[nodiscard]] const TopicPartitions& owned() const { return owned_; }
    /// The generation, or the member's epoch; -1 outside the group.
    [[nodiscard]] std::int32_t generation() const { return generation_; }
    [[nodiscard]] const std::string& id() const { return member_id_; }
    /// The identity with which it commits at the moment.
    [[nodiscard]] Committer committer() const {
        return {member_id_, config_.instance_id, generation_};
    }

  private:
    /// The consequence of an answer's error for the membership.
    enum class Verdict : std::uint8_t { kFine, kRejoin, kLost, kAgain, kRefused };

    static port::Task<void> run(GroupMember* self, port::Gate::Hold hold);
    static port::Task<void> beat(GroupMember* self, port::Gate::Hold hold);
    void end();
    void subscribe_anew();
    [[nodiscard]] bool has_pattern() const { return pattern_ && !pattern_->empty(); }
    [[nodiscard]] bool is_subscribed() const { return has_pattern() || !topics_.empty(); }
    [[nodiscard]] bool is_classic() const { return config_.protocol == GroupProtocol::kClassic; }
    [[nodiscard]] bool comes_back() const { return is_classic() && config_.instance_id; }
    [[nodiscard]] bool is_late() const;
    [[nodiscard]] Verdict judge(const Error& error);
    [[nodiscard]] port::Task<Result<ConnectionPtr>> connect();
    void lose();
    port::Task<void> tell_of_loss();
    port::Task<void> take(TopicPartitions assigned);
    port::Task<Result<void>> say_goodbye(Instant deadline);

    // The classic protocol.
    [[nodiscard]] bool is_cooperative() const {
        return config_.assignors == OfferedAssignors::kCooperativeSticky;
    }
    port::Task<void> join();
    port::Task<Result<TopicPartitions>> join_and_sync();
    template <class Joined>
    port::Task<Result<Assignments>> decide(Joined joined);
    port::Task<Result<PartitionCounts>> count_partitions(std::vector<std::string> topics);
    port::Task<void> look_for_new_partitions();
    port::Task<Result<void>> match_topics();
    port::Task<void> look_for_new_topics();
    port::Task<Result<void>> heartbeat();

    // The new protocol.
    port::Task<Result<void>> consumer_heartbeat();
    template <class Topics>
    port::Task<bool> learn_target(Topics topics);

    Cluster& cluster_;
    const GroupMemberConfig config_;
    GroupListener& listener_;
    /// In the classic protocol with a pattern: the topics that matched at `matched_at_`.
    std::vector<std::string> topics_;
    /// Empty: the pattern was removed, and the broker must be told. Not set: there never was one.
    std::optional<std::string> pattern_;
    Instant matched_at_;
    std::string member_id_;
    std::int32_t generation_ = -1;
    TopicPartitions owned_;
    ConnectionPtr coordinator_;  ///< not shared, because a JoinGroup delays the requests behind it
    Instant last_heard_;
    Duration heartbeat_interval_;
    bool must_join_ = true;
    bool is_joining_ = false;  ///< no heartbeats
    bool is_lost_ = false;
    bool is_fenced_ = false;
    bool is_ending_ = false;
    Backoff backoff_;
    /// The partition counts on which the leader based its assignment.
    std::optional<PartitionCounts> counts_;
    std::vector<std::string> counted_topics_;
    /// The partitions that the broker assigns, and whether to report the owned ones at once.
    TopicPartitions target_;
    bool must_beat_ = false;
    bool is_all_said_ = false;
    port::Notifier changed_;
    port::Gate gate_;
};

}  // namespace dlog::client
