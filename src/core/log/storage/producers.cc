#include "storage/producers.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"

namespace dlog::storage {

namespace {

/// True if `sequence` <= `last`, with wraparound at 2^31: half of all values count as earlier.
bool is_up_to(std::int32_t sequence, std::int32_t last) {
    const auto behind = static_cast<std::uint32_t>(last) - static_cast<std::uint32_t>(sequence);
    return (behind & 0x7fff'ffffU) < 0x4000'0000U;
}

/// Checks a batch whose epoch is not older than the producer's.
Result<std::optional<EarlierAppend>> check_sequence(const ProducerState& state,
                                                    const record::BatchHeader& header) {
    if (header.producer_epoch > state.epoch) {
        if (header.base_sequence != 0) return unexpected(Error::kOutOfOrderSequence);
        return std::nullopt;
    }
    for (std::size_t i = 0; i < state.batch_count; ++i) {
        const ProducerBatch& batch = state.batches[i];
        if (batch.last_sequence == header.last_sequence() &&
            batch.first_sequence() == header.base_sequence) {
            return EarlierAppend{.base_offset = batch.last_offset - batch.offset_delta,
                                 .next_offset = batch.last_offset + 1,
                                 .timestamp = batch.timestamp};
        }
    }
    if (state.batch_count == 0) {
        // An end marker began this epoch (KIP-890), so expect sequence 0 unless retention removed
        // state.
        const bool is_gap = state.is_whole && header.base_sequence != 0;
        if (is_gap) return unexpected(Error::kOutOfOrderSequence);
        return std::nullopt;
    }
    const ProducerBatch& last = state.batches[state.batch_count - 1];
    if (header.base_sequence == record::advance_sequence(last.last_sequence, 1)) {
        return std::nullopt;
    }
    if (state.is_whole && is_up_to(header.last_sequence(), last.last_sequence)) {
        return EarlierAppend{.next_offset = last.last_offset + 1};
    }
    return unexpected(Error::kOutOfOrderSequence);
}

}  // namespace

std::int32_t ProducerBatch::first_sequence() const {
    return static_cast<std::int32_t>(
        (static_cast<std::uint32_t>(last_sequence) - static_cast<std::uint32_t>(offset_delta)) &
        0x7fff'ffffU);
}

Result<std::optional<EarlierAppend>> ProducerTable::check(const record::BatchHeader& header) const {
    if (!header.has_producer()) return std::nullopt;
    const auto found = states_.find(header.producer_id);
    // The producer is unknown: it is new, or retention removed its records. Kafka then takes any
    // sequence (KAFKA-5793).
    if (found == states_.end()) return std::nullopt;
    const ProducerState& state = found->second;

    if (header.producer_epoch < state.epoch) return unexpected(Error::kInvalidProducerEpoch);
    // Group coordinators write a producer's transactional offsets without a sequence number.
    if (header.base_sequence >= 0) {
        DLOG_TRY_ASSIGN(const auto earlier, check_sequence(state, header));
        if (earlier) return earlier;
    }
    if (state.has_open_transaction() && !header.is_transactional()) {
        return unexpected(Error::kInvalidTransactionState);
    }
    return std::nullopt;
}

Result<void> ProducerTable::check(const record::EndMarker& marker) const {
    const auto found = states_.find(marker.producer_id);
    if (found == states_.end()) return {};
    const ProducerState& state = found->second;
    if (marker.producer_epoch < state.epoch) return unexpected(Error::kInvalidProducerEpoch);
    if (marker.coordinator_epoch < state.coordinator_epoch) {
        return unexpected(Error::kFencedCoordinator);
    }
    return {};
}

ProducerState& ProducerTable::change(ProducerId id, ProducerEpoch epoch, Undo* undo) {
    const auto [found, is_new] = states_.try_emplace(id);
    ProducerState& state = found->second;
    if (undo != nullptr) {
        undo->try_emplace(id, is_new ? std::nullopt : std::optional<ProducerState>(state));
    }
    if (is_new || state.epoch != epoch) {
        state.epoch = epoch;
        state.batch_count = 0;
        state.batches = {};
        // A known producer's new epoch has written nothing yet, so no sequence is missing.
        state.is_whole = !is_new;
    }
    return state;
}

void ProducerTable::update(const record::BatchHeader& header, Timestamp now, Undo* undo) {
    if (!header.has_producer()) return;
    ProducerState& state = change(header.producer_id, header.producer_epoch, undo);
    state.last_timestamp = now;
    if (header.is_transactional() && !header.is_control()) {
        if (!state.has_open_transaction()) {
            state.transaction_start = header.base_offset;
            open_.emplace(header.base_offset, header.producer_id);
            has_transactions_ = true;
        }
        count_records(state.transaction_records, header);
    }
    if (header.base_sequence < 0) return;
    // A leader that expired the producer accepts any sequence, so other replicas may see a gap
    // here.
    state.is_whole =
        state.batch_count == 0
            ? header.base_sequence == 0
            : state.is_whole && header.base_sequence ==
                                    record::advance_sequence(
                                        state.batches[state.batch_count - 1].last_sequence, 1);
    if (state.batch_count == ProducerState::kBatchesMax) {
        std::ranges::copy(state.batches.begin() + 1, state.batches.end(), state.batches.begin());
        --state.batch_count;
    }
    state.batches[state.batch_count++] = {.last_sequence = header.last_sequence(),
                                          .offset_delta = header.last_offset_delta,
                                          .last_offset = header.last_offset(),
                                          .timestamp = header.max_timestamp};
    DLOG_ASSERT(state.batch_count <= ProducerState::kBatchesMax, state.batch_count);
}

std::optional<EndedTransaction> ProducerTable::update(const record::EndMarker& marker,
                                                      Offset offset, Timestamp now, Undo* undo) {
    ProducerState& state = change(marker.producer_id, marker.producer_epoch, undo);
    state.last_timestamp = now;
    state.marker_offset = offset;
    state.coordinator_epoch = marker.coordinator_epoch;
    has_transactions_ = true;
    if (!state.has_open_transaction()) return std::nullopt;
    const Offset start = std::exchange(state.transaction_start, kNoOffset);
    DLOG_ASSERT(start < offset, start, offset);
    note_start(marker.producer_id, start, kNoOffset);
    return EndedTransaction{.producer_id = marker.producer_id,
                            .first_offset = start,
                            .marker_offset = offset,
                            .is_commit = marker.is_commit,
                            .record_count = std::exchange(state.transaction_records, 0),
                            .commit_time = marker.commit_time};
}

void ProducerTable::note_start(ProducerId id, Offset before, Offset after) {
    if (before == after) return;
    if (before != kNoOffset) open_.erase(before);
    if (after != kNoOffset) open_.emplace(after, id);
}

void ProducerTable::apply(const Undo& undo) {
    for (const auto& [id, before] : undo) {
        if (before) {
            restore(id, *before);
        } else if (const auto found = states_.find(id); found != states_.end()) {
            note_start(id, found->second.transaction_start, kNoOffset);
            states_.erase(found);
        }
    }
}

void ProducerTable::restore(ProducerId id, const ProducerState& state) {
    ProducerState& known = states_[id];
    note_start(id, known.transaction_start, state.transaction_start);
    known = state;
    if (state.has_open_transaction() || state.marker_offset != kNoOffset) has_transactions_ = true;
}

std::optional<Offset> ProducerTable::first_open() const {
    if (open_.empty()) return std::nullopt;
    return open_.begin()->first;
}

std::size_t ProducerTable::expire(Timestamp now, std::int64_t expiration_ms) {
    return std::erase_if(states_, [&](const auto& entry) {
        const ProducerState& state = entry.second;
        return !state.has_open_transaction() && now.ms - state.last_timestamp.ms >= expiration_ms;
    });
}

void ProducerTable::end_deleted_transactions(Offset log_start) {
    if (first_open().value_or(log_start) >= log_start) return;
    for (const auto& [id, state] : states_) {
        if (!state.has_open_transaction() || state.batch_count == 0) continue;
        if (state.batches[state.batch_count - 1U].last_offset >= log_start) continue;
        ProducerState ended = state;
        ended.transaction_start = kNoOffset;
        ended.transaction_records = 0;
        restore(id, ended);
    }
}

}  // namespace dlog::storage
