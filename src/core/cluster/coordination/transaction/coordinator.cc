#include "coordination/transaction/coordinator.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include "base/assert.h"
#include "coordination/transaction/owner.h"
#include "coordination/transaction/records.h"

namespace dlog::coordination::transaction {

using protocol::ErrorCode;

namespace {

/// The maximum number of ids that expire in one step. The rest expire in later steps.
constexpr std::size_t kForgottenMax = 10'000;
constexpr Duration kForgetOn = milliseconds(100);

bool has_all(const Partitions& whole, const Partitions& part) {
    return std::ranges::all_of(part, [&](const auto& topic) {
        const auto found = whole.find(topic.first);
        return found != whole.end() && std::ranges::includes(found->second, topic.second);
    });
}

/// A topic without an id matches by its name alone.
bool has_partition(const Partitions& known, const Topic& topic, std::int32_t number) {
    for (auto at = known.lower_bound({topic.name}); at != known.end(); ++at) {
        const auto& [other, numbers] = *at;
        if (other.name != topic.name) break;
        const bool is_same = other.id == topic.id || other.id.is_zero() || topic.id.is_zero();
        if (is_same && numbers.contains(number)) return true;
    }
    return false;
}

/// Validates a request about the open transaction, in the same order as Kafka.
ErrorCode check_producer(const Transaction& state, const Producer& producer) {
    if (state.producer.id != producer.id) return ErrorCode::kInvalidProducerIdMapping;
    if (state.producer.epoch != producer.epoch) return ErrorCode::kProducerFenced;
    // The markers are still being written. Clients retry on this error.
    if (state.is_ending()) return ErrorCode::kConcurrentTransactions;
    return ErrorCode::kNone;
}

/// Builds the reply for a request that timed out waiting for markers.
Reply rejection_of(const Input& input) {
    constexpr ErrorCode kError = ErrorCode::kConcurrentTransactions;
    Reply reply{.message = Outcome{.error = kError}};
    std::visit(
        [&](const auto& one) {
            if constexpr (requires { one.ticket; }) reply.ticket = one.ticket;
        },
        input);
    if (std::holds_alternative<Verify>(input)) reply.message = Verified{.error = kError};
    return reply;
}

}  // namespace

std::expected<void, std::string> Coordinator::replay(ByteView key, std::optional<ByteView> value) {
    auto record = decode_record(key, value);
    if (!record) return std::unexpected(std::move(record.error()));
    if (record->state) {
        ids_.insert_or_assign(std::move(record->transactional_id), *std::move(record->state));
    } else {
        ids_.erase(record->transactional_id);
    }
    return {};
}

Effects Coordinator::begin(const Now& now) {
    DLOG_ASSERT(next_expiry_ == kNever && open_.empty());
    Effects effects;
    Step step{.now = now, .effects = effects};
    for (auto& entry : ids_) {
        if (entry.second.state == State::kOngoing) open_.insert(entry.first);
        if (entry.second.state == State::kOngoing || entry.second.is_ending()) {
            unfinished_[entry.second.producer.id] = &entry.second;
        }
        if (entry.second.is_ending()) end(step, entry);
        if (!entry.first.starts_with(kSqlIdPrefix)) continue;
        next_owner_check_ = now.instant;
        entry.second.renewed = now.wall;
    }
    began_ = now.instant;
    next_timeout_check_ = now.instant + settings_.timeout_check_interval;
    next_expiry_ = now.instant + settings_.expiration_check_interval;
    effects.wake_at = std::min({next_timeout_check_, next_owner_check_, next_expiry_});
    return effects;
}

Effects Coordinator::step(const Now& now, const Input& input) {
    Effects effects;
    Step step{.now = now, .effects = effects};
    std::visit([&](const auto& each) { handle(step, each); }, input);
    effects.wake_at = std::min({next_expiry_, next_owner_check_, next_rejection_});
    if (!open_.empty()) effects.wake_at = std::min(effects.wake_at, next_timeout_check_);
    return effects;
}

void Coordinator::measure_memory(const MemoryAccounts& accounts) const {
    for (const auto& [id, transaction] : ids_) {
        if (std::size_t* const sum = accounts(id))
            *sum += kEntityBytes + id.size() + kItemBytes * transaction.partitions.size();
    }
}

Counts Coordinator::counts() const {
    Counts counts = totals_;
    counts.ids = ids_.size();
    counts.open = open_.size();
    return counts;
}

const Transaction* Coordinator::find_unfinished(ProducerId producer) const {
    const auto found = unfinished_.find(producer);
    return found == unfinished_.end() ? nullptr : found->second;
}

Coordinator::Ids::value_type* Coordinator::find(std::string_view transactional_id) {
    const auto found = ids_.find(transactional_id);
    return found == ids_.end() ? nullptr : &*found;
}

void Coordinator::write(Step& step, const Ids::value_type& entry) {
    step.effects.records.push_back(record_of(entry.first, entry.second));
}

void Coordinator::end(Step& step, const Ids::value_type& entry) {
    const auto& [id, state] = entry;
    DLOG_ASSERT(state.is_ending(), static_cast<int>(state.state));
    open_.erase(id);
    step.effects.ended.push_back({.transactional_id = id,
                                  .producer = state.producer,
                                  .is_commit = state.state == State::kPrepareCommit,
                                  .client_version = state.client_version,
                                  .partitions = state.partitions,
                                  .commit_time = state.commit_time});
}

void Coordinator::handle(Step& step, const Add& add) {
    const auto reply = [&](ErrorCode error) {
        step.effects.replies.push_back(
            {.ticket = add.ticket, .message = Outcome{.error = error, .producer = add.producer}});
    };
    if (add.transactional_id.empty()) return reply(ErrorCode::kInvalidRequest);
    Ids::value_type* const entry = find(add.transactional_id);
    if (entry == nullptr) return reply(ErrorCode::kInvalidProducerIdMapping);
    Transaction& state = entry->second;
    // Check this before the producer id: the client may already use a new producer id that becomes
    // valid only once the markers are written.
    if (state.is_ending()) return await_markers(step, entry->first, add);
    if (const ErrorCode error = check_producer(state, add.producer); error != ErrorCode::kNone) {
        return reply(error);
    }
    // The writing node bounds a bulk load. Kafka's clients keep the timeout that they requested.
    if (entry->first.starts_with(kSqlIdPrefix)) state.renewed = step.now.wall;
    if (state.state == State::kOngoing && has_all(state.partitions, add.partitions)) {
        return reply(ErrorCode::kNone);
    }
    // A record too large for a batch would fail the coordinator for all other clients.
    if (record_bytes(entry->first, state.partitions) + record_bytes({}, add.partitions) >
        record_bytes_max_) {
        return reply(ErrorCode::kUnknownServerError);
    }
    if (state.state != State::kOngoing) watch_owner(step, *entry);
    state.add(add.partitions, add.client_version, step.now.wall);
    if (open_.empty()) next_timeout_check_ = step.now.instant + settings_.timeout_check_interval;
    open_.insert(entry->first);
    unfinished_[state.producer.id] = &state;
    write(step, *entry);
    reply(ErrorCode::kNone);
}

void Coordinator::handle(Step& step, const Verify& verify) {
    Verified verified;
    const Ids::value_type* const entry = find(verify.transactional_id);
    if (verify.transactional_id.empty()) {
        verified.error = ErrorCode::kInvalidRequest;
    } else if (entry == nullptr) {
        verified.error = ErrorCode::kInvalidProducerIdMapping;
    } else {
        verified.error = check_producer(entry->second, verify.producer);
    }
    if (verified.error == ErrorCode::kConcurrentTransactions) {
        return await_markers(step, entry->first, verify);
    }
    if (verified.error == ErrorCode::kNone) {
        const Partitions& known = entry->second.partitions;
        for (const auto& [topic, numbers] : verify.partitions) {
            for (const std::int32_t number : numbers) {
                if (!has_partition(known, topic, number)) verified.missing[topic].insert(number);
            }
        }
    }
    step.effects.replies.push_back({.ticket = verify.ticket, .message = std::move(verified)});
}

void Coordinator::handle(Step& step, const Marked& marked) {
    step.effects.replies.push_back({.ticket = marked.ticket, .message = Outcome{}});
    Ids::value_type* const entry = find(marked.transactional_id);
    if (entry == nullptr) return;
    Transaction& state = entry->second;
    // Markers are written more than once if their responses are lost.
    if (!state.is_ending() || state.producer != marked.producer) return;
    ++(state.state == State::kPrepareCommit ? totals_.committed : totals_.aborted);
    unfinished_.erase(state.producer.id);
    state.complete(step.now.wall);
    write(step, *entry);
    // The first deferred request may end a transaction, which defers the others again.
    const auto [begin, end] = waiting_.equal_range(entry->first);
    std::vector<Waiting> ready;
    for (auto each = begin; each != end; ++each) ready.push_back(std::move(each->second));
    waiting_.erase(begin, end);
    for (const Waiting& each : ready) {
        std::visit([&](const auto& input) { handle(step, input); }, each.input);
    }
}

void Coordinator::await_markers(Step& step, std::string_view transactional_id, const Input& input) {
    const Instant until = step.now.instant + kMarkerWaitTimeout;
    waiting_.emplace(transactional_id, Waiting{.input = input, .until = until});
    next_rejection_ = std::min(next_rejection_, until);
}

void Coordinator::reject_waiting(Step& step) {
    next_rejection_ = kNever;
    for (auto each = waiting_.begin(); each != waiting_.end();) {
        const Waiting& waiting = each->second;
        if (waiting.until > step.now.instant) {
            next_rejection_ = std::min(next_rejection_, waiting.until);
            ++each;
            continue;
        }
        step.effects.replies.push_back(rejection_of(waiting.input));
        each = waiting_.erase(each);
    }
}

void Coordinator::handle(Step& step, const Tick& tick) {
    check_owners(step, tick);
    if (step.now.instant >= next_rejection_) reject_waiting(step);
    if (step.now.instant >= next_timeout_check_) abort_timed_out(step);
    if (step.now.instant >= next_expiry_) expire_idle_ids(step, tick);
}

void Coordinator::abort_timed_out(Step& step) {
    next_timeout_check_ = step.now.instant + settings_.timeout_check_interval;
    std::vector<std::string_view> due;
    for (const std::string_view id : open_) {
        const Transaction& state = find(id)->second;
        DLOG_ASSERT(state.state == State::kOngoing, static_cast<int>(state.state));
        if (state.is_timed_out(step.now.wall)) due.push_back(id);
    }
    for (const std::string_view id : due) fence(step, *find(id));
    totals_.timed_out += due.size();
}

void Coordinator::expire_idle_ids(Step& step, const Tick& tick) {
    const Timestamp limit{step.now.wall.ms - settings_.id_expiration.ms()};
    next_expiry_ = step.now.instant + settings_.expiration_check_interval;
    std::size_t forgotten = 0;
    for (auto entry = ids_.begin(); entry != ids_.end();) {
        const Transaction& state = entry->second;
        const bool is_idle = state.state != State::kOngoing && !state.is_ending();
        if (!is_idle || state.updated > limit || tick.pinned_ids.contains(entry->first)) {
            ++entry;
            continue;
        }
        if (++forgotten > kForgottenMax) {
            next_expiry_ = step.now.instant + kForgetOn;
            return;
        }
        step.effects.records.push_back(tombstone_of(entry->first));
        entry = ids_.erase(entry);
    }
}

}  // namespace dlog::coordination::transaction
