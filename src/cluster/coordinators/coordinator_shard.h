/// The shell around the coordinator of one partition: it folds the partition's log, writes what the
/// coordinator decides, and holds its replies until that is safe.
#pragma once

#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "coordination/decision.h"
#include "coordination/group/input.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/sync.h"
#include "port/task.h"
#include "protocol/error_code.h"

namespace dlog::node {
struct Core;
struct PassedOver;
}  // namespace dlog::node

namespace dlog::coordinators {

/// A partition of a coordinator's topic, and the epoch in which this node leads it.
struct LedPartition {
    TopicId topic;
    PartitionId partition;
    LeaderEpoch epoch;
};

/// Lives on the core that owns the partition. A write is under way at a time; what is decided
/// meanwhile goes into the next. When one fails, everyone who waits is refused and the coordinator
/// is folded anew from what the log kept.
///
/// `Machine` binds a pure coordinator to a core, as group_machine.h does. Instances are made in
/// coordinator_shard.cc. It has
/// - the types Input (a variant; what asks has a `ticket`), Reply (`ticket`), Counts and Effects
///   (`records`, `replies`, `wake_at`; if the machine needs them `producer` and `transaction_end`);
/// - kTopicName;
/// - a constructor from the core, the partition's log and its LedPartition;
/// - replay(batch, record), begin(), step(input), tick() and topics_changed(deleted);
/// - written(effects), if it has something to do once these are in the log.
template <class Machine>
class CoordinatorShard : public std::enable_shared_from_this<CoordinatorShard<Machine>> {
  public:
    using Input = typename Machine::Input;
    using Effects = typename Machine::Effects;
    using Reply = typename Machine::Reply;
    using Counts = typename Machine::Counts;
    /// The coordinator's reply, or the reason why none could reply.
    using Answer = std::expected<Reply, protocol::ErrorCode>;

    CoordinatorShard(node::Core& core, const LedPartition& led, port::Gate& work);
    CoordinatorShard(const CoordinatorShard&) = delete;
    CoordinatorShard& operator=(const CoordinatorShard&) = delete;

    /// Begins to fold the log; until that is done everyone is told to come again.
    void start();
    /// Refuses all waiting requests and all later ones. A write that is under way goes on.
    void stop();
    /// A shard also stops by itself if another node is to lead the partition.
    [[nodiscard]] bool is_stopped() const { return phase_ == Phase::kStopped; }
    [[nodiscard]] LeaderEpoch epoch() const { return led_.epoch; }

    /// Asks the coordinator. Objects that `input` refers to live until the answer is there.
    [[nodiscard]] port::Task<Answer> ask(Input input);
    /// The core's view is a new one, in which `deleted` topics are gone.
    void topics_changed(const std::vector<coordination::DeletedTopic>& deleted);

    [[nodiscard]] Counts counts() const;
    /// Null unless the coordinator serves. Its state may be ahead of what is committed.
    [[nodiscard]] const Machine* serving() const {
        return phase_ == Phase::kServing ? machine_.get() : nullptr;
    }
    /// Records, and damaged stretches of them, that did not count when the log was last folded.
    [[nodiscard]] std::uint64_t unreadable_records() const { return unreadable_records_; }

  private:
    using Self = std::shared_ptr<CoordinatorShard>;
    enum class Phase : std::uint8_t { kLoading, kServing, kUnavailable, kStopped };
    struct Waiter {
        Answer answer = std::unexpected(protocol::ErrorCode::kNone);
        bool is_answered = false;
        port::Notifier answered;
    };
    struct Alarm final : port::Timer {
        explicit Alarm(CoordinatorShard& owner) : shard(owner) {}
        void fired() override { shard.tick(); }
        CoordinatorShard& shard;
    };

    static port::Task<void> load(Self self);
    [[nodiscard]] port::Task<std::expected<void, std::string>> fold_log();
    void report(const node::PassedOver& passed_over);
    static port::Task<void> write_decided(Self self);
    /// Takes out what is to be written next: whole decisions, not much in all.
    [[nodiscard]] std::vector<Effects> next_decisions();
    [[nodiscard]] port::Task<protocol::ErrorCode> write(const std::vector<Effects>* decisions);
    [[nodiscard]] port::Task<protocol::ErrorCode> await_commit(partition::Admitted last);

    void tick();
    void take(Effects effects);
    void send(std::vector<Reply> replies);
    void fail(protocol::ErrorCode code);
    void refuse_all(protocol::ErrorCode code);
    void set_alarm(Instant wake_at);

    node::Core& core_;
    LedPartition led_;
    port::Gate& work_;
    Phase phase_ = Phase::kLoading;
    std::unique_ptr<Machine> machine_;
    partition::PartitionPtr log_;
    /// In order of ticket, so that a stop ends them in the same order on every run.
    std::map<coordination::Ticket, Waiter*> waiters_;
    coordination::Ticket next_ticket_ = 1;
    /// Not yet being written.
    std::deque<Effects> decided_;
    bool is_writing_ = false;
    std::uint64_t unreadable_records_ = 0;
    Alarm alarm_;
    port::Notifier stopped_;
};

}  // namespace dlog::coordinators
