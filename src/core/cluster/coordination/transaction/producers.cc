// InitProducerId, EndTxn and Resolve handling.
#include <algorithm>
#include <optional>
#include <utility>

#include "base/assert.h"
#include "coordination/transaction/coordinator.h"

namespace dlog::coordination::transaction {

using protocol::ErrorCode;

namespace {

/// KIP-360: a producer may continue with its current producer id. It may also present its previous
/// id, if that id's epochs ran out and it missed the response with the new one. A new transactional
/// id accepts any producer.
bool may_go_on(const Transaction& state, const Producer& expected) {
    return state.producer.epoch == kNoProducerEpoch || expected.id == state.producer.id ||
           (expected.id == state.previous_id && is_exhausted(expected.epoch));
}

/// The result of validating an EndTxn request.
struct Verdict {
    ErrorCode error = ErrorCode::kNone;
    /// True if the transaction must now be ended. False if the request is a retry.
    bool is_to_end = false;
};

/// Validates EndTxn by the rules before KIP-890 part 2, where a retry has the same epoch.
Verdict judge(const Transaction& state, const End& end) {
    if (state.producer.id != end.producer.id) return {ErrorCode::kInvalidProducerIdMapping};
    if (state.producer.epoch != end.producer.epoch) return {ErrorCode::kProducerFenced};
    if (state.is_ending()) return {ErrorCode::kConcurrentTransactions};
    if (state.state == State::kOngoing) return {.is_to_end = true};
    const State ended = end.is_commit ? State::kCompleteCommit : State::kCompleteAbort;
    return {state.state == ended ? ErrorCode::kNone : ErrorCode::kInvalidTxnState};
}

/// Validates EndTxn by the rules of KIP-890. Each EndTxn bumps the epoch, so a retry is one epoch
/// older. The current epoch refers to the next transaction, which may be aborted while still empty.
Verdict judge_raising(const Transaction& state, const End& end) {
    // Check this before the producer id: the client may already use a new producer id that becomes
    // valid only once the markers are written.
    if (state.is_ending()) return {ErrorCode::kConcurrentTransactions};
    const bool is_after_overflow = state.previous_id == end.producer.id &&
                                   end.producer.epoch.value == INT16_MAX - 1 &&
                                   state.producer.epoch.value == 0;
    const bool is_repeated =
        is_after_overflow || state.producer.epoch.value == end.producer.epoch.value + 1;
    if (state.producer.id != end.producer.id && !is_after_overflow) {
        return {ErrorCode::kInvalidProducerIdMapping};
    }
    const bool is_current = state.producer.epoch == end.producer.epoch;
    using enum State;
    const Verdict invalid{ErrorCode::kInvalidTxnState};
    switch (state.state) {
        case kOngoing:
            return is_current ? Verdict{.is_to_end = true} : Verdict{ErrorCode::kProducerFenced};
        case kCompleteCommit:
        case kCompleteAbort:
            if (is_repeated) {
                return end.is_commit == (state.state == kCompleteCommit) ? Verdict{} : invalid;
            }
            break;
        default:
            break;
    }
    if (!is_current) return {ErrorCode::kProducerFenced};
    return end.is_commit ? invalid : Verdict{.is_to_end = true};
}

/// True if the id's last transaction is the one that `producer` began, and it has committed. That
/// has bumped the epoch once, or replaced a producer id whose epochs were exhausted (KIP-890).
bool has_committed(const Transaction& state, const Producer& producer) {
    if (state.state != State::kPrepareCommit && state.state != State::kCompleteCommit) return false;
    if (state.producer.id != producer.id) {
        return state.previous_id == producer.id && is_exhausted(producer.epoch);
    }
    return state.producer.epoch.value == producer.epoch.value + 1;
}

}  // namespace

void Coordinator::handle(Step& step, const Start& start) {
    const auto reply = [&](auto message) {
        step.effects.replies.push_back({.ticket = start.ticket, .message = std::move(message)});
    };
    if (start.transactional_id.empty()) return reply(Outcome{ErrorCode::kInvalidRequest});
    if (start.timeout_ms <= 0 || milliseconds(start.timeout_ms) > settings_.timeout_max) {
        return reply(Outcome{ErrorCode::kInvalidTransactionTimeout});
    }
    Ids::value_type* entry = find(start.transactional_id);
    if (entry == nullptr) {
        if (!start.fresh) return reply(WantsProducerId{});
        entry = &*ids_.try_emplace(std::string(start.transactional_id)).first;
        entry->second.producer.id = *start.fresh;
    }
    Transaction& state = entry->second;
    if (start.expected && !may_go_on(state, *start.expected)) {
        return reply(Outcome{ErrorCode::kProducerFenced});
    }
    // The new producer gets its epoch once the abort markers are written.
    if (state.state == State::kOngoing) fence(step, *entry);
    if (state.is_ending()) return await_markers(step, entry->first, start);
    const std::optional<Outcome> outcome = start_next_epoch(step, start, *entry);
    if (!outcome) return reply(WantsProducerId{});
    reply(*outcome);
}

std::optional<Outcome> Coordinator::start_next_epoch(Step& step, const Start& start,
                                                     Ids::value_type& entry) {
    Transaction& state = entry.second;
    const Producer now = state.producer;
    const bool is_new = now.epoch == kNoProducerEpoch;
    const bool is_current = !start.expected || is_new || start.expected->epoch == now.epoch;
    // A request with `last_epoch` is a retry by the same producer: a new producer instance would
    // have cleared that field.
    const bool is_repeated = !is_current && start.expected->epoch == state.last_epoch;
    if (is_repeated) return Outcome{.producer = now};
    if (!is_current) return Outcome{ErrorCode::kProducerFenced};
    Producer next{.id = now.id, .epoch = now.epoch + 1};
    if (is_exhausted(now.epoch)) {
        if (!start.fresh) return std::nullopt;
        next = {.id = *start.fresh, .epoch = ProducerEpoch(0)};
    }
    const ProducerEpoch last = start.expected ? now.epoch : kNoProducerEpoch;
    state.begin_producer(next, last, start.timeout_ms, step.now.wall);
    write(step, entry);
    return Outcome{.producer = next};
}

void Coordinator::handle(Step& step, const End& end) {
    const auto reply = [&](auto message) {
        step.effects.replies.push_back({.ticket = end.ticket, .message = std::move(message)});
    };
    if (end.transactional_id.empty()) return reply(Outcome{ErrorCode::kInvalidRequest});
    Ids::value_type* const entry = find(end.transactional_id);
    if (entry == nullptr) return reply(Outcome{ErrorCode::kInvalidProducerIdMapping});
    Transaction& state = entry->second;
    const bool is_raising = end.client_version >= kEpochBumpVersion;
    const Verdict verdict = is_raising ? judge_raising(state, end) : judge(state, end);
    if (verdict.error == ErrorCode::kConcurrentTransactions) {
        return await_markers(step, entry->first, end);
    }
    if (verdict.error != ErrorCode::kNone) return reply(Outcome{verdict.error});
    if (!verdict.is_to_end) return reply(Outcome{.producer = state.producer});
    HybridTime commit_time;
    if (end.is_commit) commit_time = state.is_staged() ? state.commit_time : step.now.hybrid;
    if (commit_time > HybridTime{} && !state.is_staged()) {
        if (!end.batches_until) return reply(WantsBatchTimes{.partitions = state.partitions});
        DLOG_ASSERT(commit_time > *end.batches_until, commit_time, *end.batches_until);
    }
    if (end.only_stages) {
        DLOG_ASSERT(end.is_commit);
        state.commit_time = commit_time;
        write(step, *entry);
        return reply(Outcome{.producer = state.producer, .commit_time = commit_time});
    }
    ProducerId next = kNoProducer;
    if (is_raising && is_exhausted(state.producer.epoch)) {
        if (!end.fresh) return reply(WantsProducerId{});
        next = *end.fresh;
    }
    state.prepare(end.is_commit, end.client_version, next, step.now.wall);
    state.commit_time = commit_time;
    write(step, *entry);
    this->end(step, *entry);
    Producer going_on = state.producer;
    if (next != kNoProducer) going_on = {.id = next, .epoch = ProducerEpoch(0)};
    reply(Outcome{.producer = going_on, .commit_time = commit_time});
}

void Coordinator::handle(Step& step, const Resolve& resolve) {
    Outcome outcome;
    if (Ids::value_type* const entry = find(resolve.transactional_id)) {
        const Transaction& state = entry->second;
        if (state.state == State::kOngoing && state.producer == resolve.producer)
            fence(step, *entry);
        if (has_committed(state, resolve.producer)) {
            // The time 0 would mean an abort.
            outcome.commit_time = std::max(state.commit_time, HybridTime(1));
        }
    }
    step.effects.replies.push_back({.ticket = resolve.ticket, .message = outcome});
}

void Coordinator::fence(Step& step, Ids::value_type& entry) {
    DLOG_ASSERT(open_.contains(entry.first), entry.first);
    entry.second.fence(step.now.wall);
    write(step, entry);
    end(step, entry);
}

}  // namespace dlog::coordination::transaction
