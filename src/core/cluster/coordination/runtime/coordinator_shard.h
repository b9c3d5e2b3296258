/// The I/O driver of one partition's coordinator. It replays the log, writes the coordinator's
/// records and holds back replies until those records are committed.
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
struct SkippedRecords;
}  // namespace dlog::node

namespace dlog::coordinators {

/// A partition of a coordinator's topic, and this node's leader epoch for it.
struct LedPartition {
    TopicId topic;
    PartitionId partition;
    LeaderEpoch epoch;
};

/// Runs on the core that owns the partition. One write is in flight at a time, and later decisions
/// are batched into the next. If a write fails, all pending requests fail and the coordinator is
/// rebuilt from the log.
///
/// `Machine` binds a coordinator state machine to a core (see group_machine.h). To instantiate the
/// template, include coordinator_shard_impl.h. `Machine` provides:
/// - the types Input (a variant; requests have a `ticket`), Reply (`ticket`), Counts and Effects
///   (`records`, `replies`, `wake_at`, and optionally `producer` and `transaction_end`);
/// - kTopicName, and kSkipsUnreadable: if false, an unreadable record makes it unavailable;
/// - a constructor that takes the core, the partition's log and its LedPartition;
/// - replay(batch, record), begin(), step(input), tick() and topics_changed(deleted);
/// - optionally written(effects), which is called once the records are committed;
/// - optionally a static error_of(partition::Error), which returns the code of a failed write.
template <class Machine>
class CoordinatorShard : public std::enable_shared_from_this<CoordinatorShard<Machine>> {
  public:
    using Input = typename Machine::Input;
    using Effects = typename Machine::Effects;
    using Reply = typename Machine::Reply;
    using Counts = typename Machine::Counts;
    /// The coordinator's reply, or an error if no coordinator could reply.
    using CallResult = std::expected<Reply, protocol::ErrorCode>;

    CoordinatorShard(node::Core& core, const LedPartition& led, port::Gate& work);
    CoordinatorShard(const CoordinatorShard&) = delete;
    CoordinatorShard& operator=(const CoordinatorShard&) = delete;

    /// Starts log replay. Until it ends, requests fail with COORDINATOR_LOAD_IN_PROGRESS.
    void start();
    /// Rejects all pending and future requests. A write in flight continues.
    void stop();
    /// True after `stop`, or after this node has lost leadership of the partition.
    [[nodiscard]] bool is_stopped() const { return phase_ == Phase::kStopped; }
    [[nodiscard]] LeaderEpoch epoch() const { return led_.epoch; }

    /// Sends a request to the coordinator. Objects that `input` refers to must outlive the call.
    [[nodiscard]] port::Task<CallResult> ask(Input input);
    /// Reports a new metadata snapshot, in which the `deleted` topics no longer exist.
    void topics_changed(const std::vector<coordination::DeletedTopic>& deleted);

    [[nodiscard]] Counts counts() const;
    /// Returns null unless the coordinator is serving. Its state may include uncommitted changes.
    [[nodiscard]] const Machine* serving() const {
        return phase_ == Phase::kServing ? machine_.get() : nullptr;
    }
    /// The number of unreadable records and corrupt ranges that the last replay skipped.
    [[nodiscard]] std::uint64_t unreadable_records() const { return unreadable_records_; }

  private:
    using Self = std::shared_ptr<CoordinatorShard>;
    enum class Phase : std::uint8_t { kLoading, kServing, kUnavailable, kStopped };
    struct Waiter {
        CallResult answer = std::unexpected(protocol::ErrorCode::kNone);
        bool is_answered = false;
        port::Notifier answered;
    };
    struct Alarm final : port::Timer {
        explicit Alarm(CoordinatorShard& owner) : shard(owner) {}
        void fired() override { shard.tick(); }
        CoordinatorShard& shard;
    };

    static port::Task<void> load(Self self);
    [[nodiscard]] port::Task<std::expected<void, std::string>> replay_partition();
    void report(const node::SkippedRecords& passed_over);
    static port::Task<void> write_decided(Self self);
    /// Dequeues the coordinator's results for the next write, up to a size limit. The records of
    /// one result are never split.
    [[nodiscard]] std::vector<Effects> next_decisions();
    [[nodiscard]] port::Task<protocol::ErrorCode> write(const std::vector<Effects>* decisions);
    [[nodiscard]] port::Task<protocol::ErrorCode> await_commit(partition::Admitted last);

    void tick();
    void take(Effects effects);
    void send(std::vector<Reply> replies);
    void fail(protocol::ErrorCode code);
    void reject_all(protocol::ErrorCode code);
    void set_alarm(Instant wake_at);

    node::Core& core_;
    LedPartition led_;
    port::Gate& work_;
    Phase phase_ = Phase::kLoading;
    std::unique_ptr<Machine> machine_;
    partition::PartitionPtr log_;
    /// Ordered by ticket, so that a stop fails them in a deterministic order.
    std::map<coordination::Ticket, Waiter*> waiters_;
    coordination::Ticket next_ticket_ = 1;
    /// The coordinator's results (records and replies) that are waiting to be written.
    std::deque<Effects> decided_;
    bool is_writing_ = false;
    std::uint64_t unreadable_records_ = 0;
    Alarm alarm_;
    port::Notifier stopped_;
};

}  // namespace dlog::coordinators
