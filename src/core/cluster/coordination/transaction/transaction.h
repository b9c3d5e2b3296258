/// The state of one transactional id, and its transitions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/ids.h"
#include "base/time.h"
#include "coordination/transaction/input.h"

namespace dlog::coordination::transaction {

/// These values are stored in records and must not change.
enum class State : std::int8_t {
    kEmpty = 0,
    kOngoing = 1,
    kPrepareCommit = 2,
    kPrepareAbort = 3,
    kCompleteCommit = 4,
    kCompleteAbort = 5,
    // Transient states in Kafka. They never appear in records, but filters may name them.
    kDead = 6,
    kPrepareEpochFence = 7,
};
inline constexpr std::int8_t kStateCount = 8;

[[nodiscard]] std::string_view state_name(State state);
[[nodiscard]] std::optional<State> state_of(std::string_view name);

/// No client gets the largest epoch, so that a producer can always be fenced.
[[nodiscard]] constexpr bool is_exhausted(ProducerEpoch epoch) {
    return epoch.value >= INT16_MAX - 1;
}

struct Transaction {
    Producer producer;
    /// The previous producer id, if its epochs were exhausted.
    ProducerId previous_id = kNoProducer;
    /// The producer id to use once the markers are written.
    ProducerId next_id = kNoProducer;
    /// The previous epoch, used to recognize retries. It is not stored in the log.
    ProducerEpoch last_epoch = kNoProducerEpoch;
    std::int32_t timeout_ms = 0;
    State state = State::kEmpty;
    Partitions partitions;
    Timestamp started = kNoTimestamp;
    Timestamp updated;
    std::int16_t client_version = 0;
    /// Until then, a suspicion of its owner does not abort it. It is not stored in the log.
    Instant grace_until = {};
    /// The last sign of progress of an SQL transaction, from which its timeout counts. It is not
    /// stored in the log.
    Timestamp renewed = kNoTimestamp;
    /// Set in kPrepareCommit, so that a new coordinator writes the same one into the markers, and
    /// kept in kCompleteCommit for Resolve. A staged transaction has it in kOngoing.
    HybridTime commit_time = {};

    [[nodiscard]] bool is_ending() const {
        return state == State::kPrepareCommit || state == State::kPrepareAbort;
    }
    /// See `End::only_stages`.
    [[nodiscard]] bool is_staged() const {
        return state == State::kOngoing && commit_time > HybridTime{};
    }
    [[nodiscard]] bool is_timed_out(Timestamp now) const {
        return state == State::kOngoing && std::max(started, renewed).ms + timeout_ms < now.ms;
    }

    // State transitions. Each one asserts the states in which it is allowed.

    /// Starts a producer with the id and epoch `next`, and no open transaction.
    void begin_producer(Producer next, ProducerEpoch last, std::int32_t timeout, Timestamp now);
    void add(const Partitions& added, std::int16_t version, Timestamp now);
    /// Decides to commit or abort. `next` is the new producer id if the epochs are exhausted.
    void prepare(bool is_commit, std::int16_t version, ProducerId next, Timestamp now);
    /// Prepares to abort the transaction, and bumps the epoch to fence its producer.
    void fence(Timestamp now);
    /// Completes the transaction once all markers are written.
    void complete(Timestamp now);
};

}  // namespace dlog::coordination::transaction
