#include "coordinators/coordinator_shard.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "coordinators/group_machine.h"
#include "coordinators/transaction_machine.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "port/spawn.h"
#include "record/builder.h"
#include "record/end_marker.h"

namespace dlog::coordinators {

using coordination::LogRecord;
using protocol::ErrorCode;

namespace {

/// The retry interval for replaying an unreadable log.
constexpr Duration kReloadInterval = seconds(10);
/// The write timeout, like Kafka's offsets.commit.timeout.ms.
constexpr Duration kWritePatience = seconds(5);
/// The minimum timer delay, even if the coordinator's wake-up time has passed.
constexpr Duration kWakePause = milliseconds(1);
/// The target size of one write of coordinator records.
constexpr std::size_t kBatchBytesAim = 1 << 20;

/// Returns an upper bound on the size of a record in a batch.
std::size_t bytes_of(const LogRecord& record) {
    constexpr std::size_t kFieldBytes = 40;
    return record.key.size() + record.value.size() + kFieldBytes;
}

/// Returns true if the leader has committed all earlier records and accepts appends.
bool is_settled(const partition::Partition& log) {
    const partition::Leadership& leadership = log.leadership();
    return leadership.knows_committed && leadership.accepts_appends &&
           log.high_watermark() >= log.log_end_offset();
}

/// Maps a write error to a coordinator error code, as Kafka does.
ErrorCode coordinator_error_of(partition::Error error) {
    switch (error) {
        case partition::Error::kBatchTooLarge:
            return ErrorCode::kUnknownServerError;
        case partition::Error::kClosed:
        case partition::Error::kNotLeader:
            return ErrorCode::kNotCoordinator;
        default:
            return ErrorCode::kCoordinatorNotAvailable;
    }
}

/// Packs the coordinator's records into as few batches as possible, and appends them.
class BatchWriter {
  public:
    BatchWriter(partition::Partition& log, Timestamp now)
        : log_(log),
          now_(now),
          bytes_max_(std::min(static_cast<std::size_t>(log.config().segment_bytes),
                              record::kBatchBytesMax)),
          builder_(record::BatchSpec{}) {}

    /// The records of one call share a batch if they fit. Transactional records get their own
    /// batch.
    [[nodiscard]] ErrorCode add(const std::vector<LogRecord>& records,
                                const std::optional<coordination::Producer>& producer) {
        if (producer) {
            if (const ErrorCode code = flush(); code != ErrorCode::kNone) return code;
            builder_ = record::BatchBuilder({.producer_id = producer->id,
                                             .producer_epoch = producer->epoch,
                                             .is_transactional = true});
        }
        for (const LogRecord& one : records) {
            if (builder_.record_count() > 0 && builder_.size_bytes() + bytes_of(one) > bytes_max_) {
                if (const ErrorCode code = flush(); code != ErrorCode::kNone) return code;
            }
            std::optional<ByteView> value;
            if (!one.is_tombstone) value = one.value.view();
            builder_.append(now_, one.key.view(), value);
        }
        if (!producer) return ErrorCode::kNone;
        const ErrorCode code = flush();
        builder_ = record::BatchBuilder(record::BatchSpec{});
        return code;
    }
    [[nodiscard]] ErrorCode end(const coordination::TransactionEnd& end) {
        if (const ErrorCode code = flush(); code != ErrorCode::kNone) return code;
        return append(record::build_end_marker({.producer_id = end.producer.id,
                                                .producer_epoch = end.producer.epoch,
                                                .coordinator_epoch = end.coordinator_epoch,
                                                .is_commit = end.is_commit,
                                                .commit_time = end.commit_time},
                                               now_),
                      end.commit_time);
    }
    [[nodiscard]] ErrorCode flush() {
        if (builder_.record_count() == 0) return ErrorCode::kNone;
        auto batch = builder_.build();
        return batch ? append(*std::move(batch)) : ErrorCode::kUnknownServerError;
    }
    /// The last batch appended, or nullopt if nothing was written.
    [[nodiscard]] const std::optional<partition::Admitted>& last() const { return last_; }

  private:
    [[nodiscard]] ErrorCode append(Buffer batch, HybridTime above = {}) {
        auto admitted = log_.append(std::move(batch), now_, nullptr, above);
        if (!admitted) return coordinator_error_of(admitted.error());
        last_ = *std::move(admitted);
        return ErrorCode::kNone;
    }

    partition::Partition& log_;
    Timestamp now_;
    std::size_t bytes_max_;
    record::BatchBuilder builder_;
    std::optional<partition::Admitted> last_;
};

/// Calls the state machine's written() hook, if it has one, after the records of `effects` are
/// committed.
template <class Machine, class Effects>
void follow_up(Machine& machine, Effects effects) {
    if constexpr (requires { machine.written(std::move(effects)); }) {
        machine.written(std::move(effects));
    }
}

}  // namespace

template <class Machine>
CoordinatorShard<Machine>::CoordinatorShard(node::Core& core, const LedPartition& led,
                                            port::Gate& work)
    : core_(core), led_(led), work_(work), alarm_(*this) {}

template <class Machine>
void CoordinatorShard<Machine>::start() {
    DLOG_ASSERT(phase_ == Phase::kLoading && machine_ == nullptr);
    core_.ports.spawn.spawn(load(this->shared_from_this()));
}

template <class Machine>
void CoordinatorShard<Machine>::stop() {
    const Self self = this->shared_from_this();
    phase_ = Phase::kStopped;
    reject_all(ErrorCode::kNotCoordinator);
    stopped_.notify_all();
    if (log_ != nullptr) log_->progress().notify_all();
}

template <class Machine>
port::Task<void> CoordinatorShard<Machine>::load(Self self) {
    const port::Gate::Hold hold = self->work_.enter();
    while (true) {
        const auto folded = co_await self->replay_partition();
        if (self->phase_ == Phase::kStopped) co_return;
        if (folded) break;
        self->core_.ports.log.error(
            "a coordinator cannot read its log and is unavailable until it can",
            {{"topic", Machine::kTopicName},
             {"partition", self->led_.partition},
             {"error", folded.error()}});
        self->phase_ = Phase::kUnavailable;
        self->machine_.reset();
        co_await self->stopped_.wait_until(self->core_.ports.clock,
                                           self->core_.ports.clock.now() + kReloadInterval);
        if (self->phase_ == Phase::kStopped) co_return;
        self->phase_ = Phase::kLoading;
    }
    self->phase_ = Phase::kServing;
    self->take(self->machine_->begin());
}

template <class Machine>
port::Task<std::expected<void, std::string>> CoordinatorShard<Machine>::replay_partition() {
    log_ = core_.shard.find(led_.topic, led_.partition);
    if (log_ == nullptr) co_return std::unexpected(std::string("the partition is not open"));
    while (phase_ != Phase::kStopped && log_->leadership().is_here && !is_settled(*log_)) {
        co_await log_->progress().wait();
    }
    machine_ = std::make_unique<Machine>(core_, log_, led_);
    Offset next;
    node::SkippedRecords passed_over;
    const auto fold = [this](const record::BatchHeader& batch, const record::Record& one) {
        return machine_->replay(batch, one);
    };
    const auto folded = co_await node::replay_log(core_, log_, &next, fold, &passed_over);
    if (!folded) co_return folded;
    unreadable_records_ = passed_over.count;
    if (passed_over.count > 0) report(passed_over);
    co_return folded;
}

template <class Machine>
void CoordinatorShard<Machine>::report(const node::SkippedRecords& passed_over) {
    core_.ports.log.error("a coordinator skipped unreadable records",
                          {{"topic", Machine::kTopicName},
                           {"partition", led_.partition},
                           {"count", passed_over.count},
                           {"offsets", passed_over.offsets},
                           {"error", passed_over.reason}});
}

template <class Machine>
port::Task<typename CoordinatorShard<Machine>::CallResult> CoordinatorShard<Machine>::ask(
    Input input) {
    if (phase_ == Phase::kLoading) co_return std::unexpected(ErrorCode::kCoordinatorLoadInProgress);
    if (phase_ == Phase::kStopped) co_return std::unexpected(ErrorCode::kNotCoordinator);
    if (phase_ != Phase::kServing) co_return std::unexpected(ErrorCode::kCoordinatorNotAvailable);
    // Without a lease, another node may already be the coordinator and have newer state.
    if (!log_->may_serve_reads()) co_return std::unexpected(ErrorCode::kNotCoordinator);
    const Self self = this->shared_from_this();
    const port::Gate::Hold hold = work_.enter();
    const coordination::Ticket ticket = next_ticket_++;
    std::visit(
        [ticket](auto& one) {
            if constexpr (requires { one.ticket; }) one.ticket = ticket;
        },
        input);
    Waiter waiter;
    waiters_.emplace(ticket, &waiter);
    take(machine_->step(input));
    while (!waiter.is_answered) co_await waiter.answered.wait();
    co_return std::move(waiter.answer);
}

template <class Machine>
void CoordinatorShard<Machine>::topics_changed(
    const std::vector<coordination::DeletedTopic>& deleted) {
    if (phase_ != Phase::kServing) return;
    const Self self = this->shared_from_this();
    take(machine_->topics_changed(deleted));
}

template <class Machine>
void CoordinatorShard<Machine>::tick() {
    if (phase_ != Phase::kServing) return;
    const Self self = this->shared_from_this();
    take(machine_->tick());
}

template <class Machine>
void CoordinatorShard<Machine>::take(Effects effects) {
    set_alarm(effects.wake_at);
    bool is_to_be_written = !effects.records.empty();
    if constexpr (requires { effects.transaction_end; }) {
        is_to_be_written = is_to_be_written || effects.transaction_end.has_value();
    }
    if (!is_to_be_written && decided_.empty() && !is_writing_) {
        send(std::move(effects.replies));
        return follow_up(*machine_, std::move(effects));
    }
    decided_.push_back(std::move(effects));
    if (!is_writing_) core_.ports.spawn.spawn(write_decided(this->shared_from_this()));
}

template <class Machine>
std::vector<typename CoordinatorShard<Machine>::Effects>
CoordinatorShard<Machine>::next_decisions() {
    // The records of one request are written atomically if they fit into one batch; otherwise a
    // crash can leave only some of them.
    const std::size_t bytes_max =
        std::min(kBatchBytesAim, static_cast<std::size_t>(log_->config().segment_bytes));
    std::vector<Effects> decisions;
    std::size_t bytes = record::kBatchHeaderSize;
    while (!decided_.empty()) {
        for (const LogRecord& one : decided_.front().records) bytes += bytes_of(one);
        if (!decisions.empty() && bytes > bytes_max) break;
        decisions.push_back(std::move(decided_.front()));
        decided_.pop_front();
    }
    return decisions;
}

template <class Machine>
port::Task<void> CoordinatorShard<Machine>::write_decided(Self self) {
    DLOG_ASSERT(!self->is_writing_);
    const port::Gate::Hold hold = self->work_.enter();
    self->is_writing_ = true;
    while (!self->decided_.empty()) {
        std::vector<Effects> decisions = self->next_decisions();
        const ErrorCode code = co_await self->write(&decisions);
        if (code != ErrorCode::kNone) {
            self->is_writing_ = false;
            self->fail(code);
            co_return;
        }
        for (Effects& each : decisions) {
            self->send(std::move(each.replies));
            if (self->phase_ == Phase::kServing) follow_up(*self->machine_, std::move(each));
        }
    }
    self->is_writing_ = false;
}

template <class Machine>
port::Task<ErrorCode> CoordinatorShard<Machine>::write(const std::vector<Effects>* decisions) {
    const partition::PartitionPtr log = log_;
    BatchWriter writer(*log, core_.ports.clock.wall_now());
    for (const Effects& decision : *decisions) {
        std::optional<coordination::Producer> producer;
        if constexpr (requires { decision.producer; }) producer = decision.producer;
        if (const ErrorCode code = writer.add(decision.records, producer);
            code != ErrorCode::kNone) {
            co_return code;
        }
        if constexpr (requires { decision.transaction_end; }) {
            if (!decision.transaction_end) continue;
            const ErrorCode code = writer.end(*decision.transaction_end);
            if (code != ErrorCode::kNone) co_return code;
        }
    }
    if (const ErrorCode code = writer.flush(); code != ErrorCode::kNone) co_return code;
    if (!writer.last()) co_return ErrorCode::kNone;
    co_return co_await await_commit(*writer.last());
}

/// If every replica must store a write, one failed replica would block all writes, hence the
/// timeout. A timed-out record may still commit, so the log is replayed once its outcome is known.
template <class Machine>
port::Task<ErrorCode> CoordinatorShard<Machine>::await_commit(partition::Admitted last) {
    const partition::PartitionPtr log = log_;
    port::Clock& clock = core_.ports.clock;
    const Instant deadline = clock.now() + kWritePatience;
    while (true) {
        if (const auto outcome = log->outcome_of(last)) {
            co_return *outcome ? ErrorCode::kNone : coordinator_error_of(outcome->error());
        }
        if (phase_ == Phase::kStopped) co_return ErrorCode::kNotCoordinator;
        if (clock.now() >= deadline) co_return ErrorCode::kCoordinatorNotAvailable;
        (void)co_await log->progress().wait_until(clock, deadline);
    }
}

template <class Machine>
void CoordinatorShard<Machine>::send(std::vector<Reply> replies) {
    for (Reply& reply : replies) {
        const auto found = waiters_.find(reply.ticket);
        if (found == waiters_.end()) continue;  // The request was already rejected.
        Waiter& waiter = *found->second;
        waiters_.erase(found);
        waiter.answer = std::move(reply);
        waiter.is_answered = true;
        waiter.answered.notify_all();
    }
}

template <class Machine>
void CoordinatorShard<Machine>::fail(ErrorCode code) {
    // Leadership was lost. If this node regains it, a new shard starts in the new epoch.
    if (code == ErrorCode::kNotCoordinator) phase_ = Phase::kStopped;
    if (phase_ == Phase::kStopped) return reject_all(code);
    core_.ports.log.error("a coordinator failed to write its records",
                          {{"topic", Machine::kTopicName},
                           {"partition", led_.partition},
                           {"error", protocol::error_code_name(code)}});
    phase_ = Phase::kLoading;
    machine_.reset();
    reject_all(code);
    if (phase_ == Phase::kLoading) start();
}

template <class Machine>
void CoordinatorShard<Machine>::reject_all(ErrorCode code) {
    if (alarm_.is_armed()) core_.ports.clock.disarm(alarm_);
    decided_.clear();
    while (!waiters_.empty()) {
        Waiter& waiter = *waiters_.begin()->second;
        waiters_.erase(waiters_.begin());
        waiter.answer = std::unexpected(code);
        waiter.is_answered = true;
        waiter.answered.notify_all();
    }
}

/// An early alarm is harmless, so the timer is rearmed only for an earlier deadline.
template <class Machine>
void CoordinatorShard<Machine>::set_alarm(Instant wake_at) {
    if (wake_at == kNever) return;
    if (alarm_.is_armed()) {
        if (alarm_.deadline() <= wake_at) return;
        core_.ports.clock.disarm(alarm_);
    }
    core_.ports.clock.arm(alarm_, std::max(wake_at, core_.ports.clock.now() + kWakePause));
}

template <class Machine>
typename CoordinatorShard<Machine>::Counts CoordinatorShard<Machine>::counts() const {
    return machine_ == nullptr ? Counts{} : machine_->counts();
}

template class CoordinatorShard<GroupMachine>;
template class CoordinatorShard<TransactionMachine>;

}  // namespace dlog::coordinators
