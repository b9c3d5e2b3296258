#include "coordination/transaction/transaction.h"

#include <algorithm>

#include "base/assert.h"

namespace dlog::coordination::transaction {

namespace {

constexpr std::string_view kNames[] = {"Empty",        "Ongoing",          "PrepareCommit",
                                       "PrepareAbort", "CompleteCommit",   "CompleteAbort",
                                       "Dead",         "PrepareEpochFence"};
static_assert(std::size(kNames) == kStateCount);

ProducerEpoch raised(ProducerEpoch epoch) {
    return epoch.value == INT16_MAX ? epoch : epoch + 1;
}

}  // namespace

std::string_view state_name(State state) {
    const auto index = static_cast<std::size_t>(state);
    DLOG_ASSERT(index < std::size(kNames), index);
    return kNames[index];
}

std::optional<State> state_of(std::string_view name) {
    const auto* const found = std::ranges::find(kNames, name);
    if (found == std::end(kNames)) return std::nullopt;
    return static_cast<State>(found - std::begin(kNames));
}

void Transaction::begin_producer(Producer next, ProducerEpoch last, std::int32_t timeout,
                                 Timestamp now) {
    DLOG_ASSERT(state != State::kOngoing && !is_ending(), static_cast<int>(state));
    DLOG_ASSERT(next.id.value >= 0 && next.epoch.value >= 0, next.id.value, next.epoch.value);
    previous_id = producer.id;
    producer = next;
    last_epoch = last;
    timeout_ms = timeout;
    state = State::kEmpty;
    commit_time = {};
    partitions.clear();
    started = kNoTimestamp;
    updated = now;
}

void Transaction::add(const Partitions& added, std::int16_t version, Timestamp now) {
    DLOG_ASSERT(!is_ending(), static_cast<int>(state));
    if (state != State::kOngoing) started = now;
    state = State::kOngoing;
    commit_time = {};
    previous_id = producer.id;
    for (const auto& [topic, numbers] : added)
        partitions[topic].insert(numbers.begin(), numbers.end());
    client_version = version;
    updated = now;
}

void Transaction::prepare(bool is_commit, std::int16_t version, ProducerId next, Timestamp now) {
    DLOG_ASSERT(!is_ending(), static_cast<int>(state));
    // An empty transaction can also be aborted (KIP-890). Its start time is now.
    if (state != State::kOngoing) started = now;
    state = is_commit ? State::kPrepareCommit : State::kPrepareAbort;
    if (version >= kEpochBumpVersion) {
        last_epoch = producer.epoch;
        producer.epoch = raised(producer.epoch);
    }
    previous_id = producer.id;
    next_id = next;
    client_version = version;
    updated = now;
}

void Transaction::fence(Timestamp now) {
    DLOG_ASSERT(state == State::kOngoing, static_cast<int>(state));
    producer.epoch = raised(producer.epoch);
    commit_time = {};
    prepare(false, kEpochBumpVersion, kNoProducer, now);
}

void Transaction::complete(Timestamp now) {
    DLOG_ASSERT(is_ending(), static_cast<int>(state));
    state = state == State::kPrepareCommit ? State::kCompleteCommit : State::kCompleteAbort;
    previous_id = producer.id;
    if (next_id != kNoProducer) producer = {.id = next_id, .epoch = ProducerEpoch(0)};
    next_id = kNoProducer;
    partitions.clear();
    updated = now;
}

}  // namespace dlog::coordination::transaction
