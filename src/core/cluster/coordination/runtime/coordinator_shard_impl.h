/// The definitions of CoordinatorShard, for the files that instantiate it.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "coordination/runtime/batch_writer.h"
#include "coordination/runtime/coordinator_shard.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "port/spawn.h"

namespace dlog::coordinators {

using protocol::ErrorCode;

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
    for (Backoff backoff;;) {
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
        co_await self->stopped_.wait_until(
            self->core_.ports.clock,
            self->core_.ports.clock.now() + backoff.next(detail::kReloadRetry));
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
    while (phase_ != Phase::kStopped && log_->leadership().is_here && !detail::is_settled(*log_)) {
        co_await log_->progress().wait();
    }
    machine_ = std::make_unique<Machine>(core_, log_, led_);
    Offset next;
    node::SkippedRecords passed_over;
    const auto fold = [this](const record::BatchHeader& batch, const record::Record& one) {
        return machine_->replay(batch, one);
    };
    const auto folded = co_await node::replay_log(
        core_, log_, &next, fold, Machine::kSkipsUnreadable ? &passed_over : nullptr);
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
        return detail::follow_up(*machine_, std::move(effects));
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
        std::min(detail::kBatchBytesAim, static_cast<std::size_t>(log_->config().segment_bytes));
    std::vector<Effects> decisions;
    std::size_t bytes = record::kBatchHeaderSize;
    while (!decided_.empty()) {
        for (const auto& one : decided_.front().records) bytes += detail::bytes_of(one);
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
            if (self->phase_ == Phase::kServing)
                detail::follow_up(*self->machine_, std::move(each));
        }
    }
    self->is_writing_ = false;
}

template <class Machine>
port::Task<ErrorCode> CoordinatorShard<Machine>::write(const std::vector<Effects>* decisions) {
    const partition::PartitionPtr log = log_;
    detail::BatchWriter writer(*log, core_.shard.wall_now(), detail::error_mapping_of<Machine>());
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
    const Instant deadline = clock.now() + detail::kWritePatience;
    while (true) {
        if (const auto outcome = log->outcome_of(last)) {
            if (*outcome) co_return ErrorCode::kNone;
            co_return detail::error_mapping_of<Machine>()(outcome->error());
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
    core_.ports.clock.arm(alarm_, std::max(wake_at, core_.ports.clock.now() + detail::kWakePause));
}

template <class Machine>
typename CoordinatorShard<Machine>::Counts CoordinatorShard<Machine>::counts() const {
    return machine_ == nullptr ? Counts{} : machine_->counts();
}

}  // namespace dlog::coordinators
