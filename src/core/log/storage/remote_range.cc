#include "storage/remote_range.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "base/result.h"
#include "record/builder.h"
#include "storage/log.h"

namespace dlog::storage {
namespace {

/// The log append time of a remote batch. A producer cannot set a log append time, and a node sets
/// no negative one, so compaction cannot turn another batch into a remote batch.
constexpr Timestamp kRemoteBatchTime{-2};

/// Opens the transactions that were open at `start` and have ended since. Their markers are in the
/// log after `start`, so the follower ends them as the leader did.
void reopen_transactions(const Log& log, Offset start, std::span<const CommitTransaction> spanning,
                         ProducerMap& producers) {
    std::set<Offset> starts;
    for (const auto& [first, id] : log.producers().open()) starts.insert(first);
    const auto reopen = [&](ProducerId id, Offset first_offset, Offset marker_offset) {
        if (first_offset >= start || marker_offset < start) return;
        if (!starts.insert(first_offset).second) return;
        const auto [found, is_new] = producers.try_emplace(id);
        ProducerState& state = found->second;
        const auto current = log.producers().states().find(id);
        if (is_new && current != log.producers().states().end()) {
            state.epoch = current->second.epoch;
            state.last_timestamp = current->second.last_timestamp;
        }
        state.transaction_start = first_offset;
        state.transaction_records = kNotCounted;
    };
    for (const CommitTransaction& ended : spanning) {
        reopen(ended.producer_id, ended.first_offset, ended.marker_offset);
    }
    // The commit index omits the transactions of batches without timestamps.
    for (const AbortedTransaction& ended : log.transactions().aborted_in(start, start + 1)) {
        reopen(ended.producer_id, ended.first_offset, ended.marker_offset);
    }
}

}  // namespace

Buffer make_remote_batch(Offset first, Offset next) {
    Buffer batch = record::make_empty_batch(first, next, kNoEpoch);
    record::set_log_append_time(batch.mutable_view(), kRemoteBatchTime);
    return batch;
}

bool is_remote_batch(const record::BatchHeader& header) {
    return header.record_count == 0 && header.has_log_append_time() &&
           header.max_timestamp == kRemoteBatchTime;
}

ProducerMap producers_before(const ProducerMap& producers, Offset offset) {
    ProducerMap earlier;
    for (const auto& [id, current] : producers) {
        ProducerState state = current;
        while (state.batch_count > 0 &&
               state.batches[state.batch_count - 1U].last_offset >= offset) {
            state.batches[--state.batch_count] = {};
        }
        if (state.marker_offset >= offset) {
            state.marker_offset = kNoOffset;
            state.coordinator_epoch = kNoCoordinatorEpoch;
        }
        if (state.transaction_start >= offset) state.transaction_start = kNoOffset;
        // The replay would count some records of an open transaction twice.
        state.transaction_records = state.has_open_transaction() ? kNotCounted : 0;
        // Without a batch, a complete history would mean that the next sequence number is 0.
        if (state.batch_count == 0 && current.batch_count > 0) state.is_whole = false;
        const bool has_state = state.batch_count > 0 || state.marker_offset != kNoOffset ||
                               state.has_open_transaction();
        if (has_state) earlier.emplace(id, state);
    }
    return earlier;
}

LogImage install_image(const Log& log, Offset start, bool has_remote_range, CommitPage last,
                       std::span<const CommitTransaction> spanning) {
    LogImage image = empty_image(start);
    image.producers = producers_before(log.producers().states(), start);
    if (has_remote_range && log.log_start_offset() < start) {
        image.log_start_offset = log.log_start_offset();
        image.remote_end = start;
        const auto epochs = log.epochs().entries();
        const auto end = std::ranges::lower_bound(epochs, start, {}, &EpochStart::start_offset);
        const auto count = std::min<std::ptrdiff_t>(end - epochs.begin(), kInstalledEpochsMax);
        image.epochs.assign(end - count, end);
        if (last.end() == start) image.commit_index = CommitIndex(std::move(last));
        // Compaction may have removed a marker, and its transaction would then stay open forever.
        if (log.cleaned_to() <= start) reopen_transactions(log, start, spanning, image.producers);
    }
    return image;
}

Result<LogImage> decode_install_image(ByteView bytes, Offset start) {
    if (bytes.empty()) return empty_image(start);
    DLOG_TRY_ASSIGN(LogImage image, decode_checkpoint(bytes));
    const bool is_empty_at_start =
        image.segments == empty_image(start).segments && image.local_log_start_offset() == start &&
        image.commit_index.end() == start && image.commit_index.files().empty() &&
        (image.epochs.empty() || image.epochs.back().start_offset < start);
    if (!is_empty_at_start) return unexpected(Error::kBadContent);
    return image;
}

}  // namespace dlog::storage
