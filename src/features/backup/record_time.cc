#include "backup/record_time.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "record/builder.h"

namespace dlog::backup {

RecordTimeFinder::RecordTimeFinder(const SavedPartition& saved, Timestamp time)
    : start_(saved.start),
      time_(time),
      ending_{.whole_end = saved.end, .end = saved.end, .is_by_record_time = true} {
    if (!saved.cut) return;
    for (const auto& transaction : saved.cut->committed) committed_.insert(transaction.producer_id);
}

bool RecordTimeFinder::skip(const Contents& segment) {
    if (is_cut_) {
        const auto has_ended = [](const auto& one) { return one.second.has_ended; };
        return !segment.has_transactions || std::ranges::all_of(open_, has_ended);
    }
    if (segment.has_transactions || segment.time_max > time_) return false;
    ending_.last = segment.last;
    return true;
}

record::Result<void> RecordTimeFinder::take(ByteView batches) {
    for (record::BatchSplitter splitter(batches);;) {
        DLOG_TRY_ASSIGN(const auto batch, splitter.next());
        if (!batch) return {};
        if (batch->header.next_offset() <= start_) continue;
        if (!is_cut_) DLOG_TRY(take_early(batch->bytes, batch->header));
        if (is_cut_) take_late(batch->bytes, batch->header);
    }
}

record::Result<void> RecordTimeFinder::take_early(ByteView batch, record::BatchHeader header) {
    std::vector<record::Record> kept;
    if (header.max_timestamp > time_) {
        DLOG_TRY_ASSIGN(auto reader, record::BatchReader::open(batch, scratch_));
        for (record::Record record; !is_cut_;) {
            DLOG_TRY_ASSIGN(const bool has_record, reader.next(record));
            if (!has_record) break;
            is_cut_ = record.timestamp > time_ && record.offset >= start_;
            if (is_cut_) ending_.end = record.offset;
            if (!is_cut_) kept.push_back(record);
        }
    }
    if (!is_cut_) {
        keep(header);
        return {};
    }
    ending_.whole_end = header.base_offset;
    if (kept.empty()) return {};
    header.last_offset_delta = static_cast<std::int32_t>(ending_.end.since(header.base_offset) - 1);
    DLOG_TRY_ASSIGN(Buffer shorter, record::rebuild(header, kept, std::nullopt));
    keep(*record::read_batch_header(shorter.view()));
    ending_.tail.push_back(std::move(shorter));
    return {};
}

void RecordTimeFinder::keep(const record::BatchHeader& header) {
    ending_.last = BatchMark::of(header);
    if (header.is_control()) {
        open_.erase(header.producer_id);
    } else if (header.is_transactional()) {
        // The transaction is aborted unless the backup contains its marker.
        open_[header.producer_id] = {
            .marker = {.producer_id = header.producer_id, .producer_epoch = header.producer_epoch},
            .epoch = header.producer_epoch};
    }
}

void RecordTimeFinder::take_late(ByteView batch, const record::BatchHeader& header) {
    if (header.is_transactional() && !header.is_control()) {
        later_.emplace(header.producer_id, header.producer_epoch);
    }
    const auto found = open_.find(header.producer_id);
    if (found == open_.end() || found->second.has_ended || !header.is_control()) return;
    Transaction& transaction = found->second;
    transaction.has_ended = true;
    // Compaction empties a marker once no record of its transaction is left.
    if (const auto marker = record::read_end_marker(batch)) transaction.marker = *marker;
}

Ending RecordTimeFinder::finish(const TransactionSet& undone) {
    DLOG_ASSERT(ending_.end >= start_, ending_.end, start_);
    for (auto& [producer, transaction] : open_) {
        if (!transaction.has_ended) transaction.marker.is_commit = committed_.contains(producer);
        if (undone.contains({producer, transaction.epoch})) transaction.marker.is_commit = false;
        ending_.append_marker(transaction.marker, time_);
        ending_.may_divide_transaction |= transaction.marker.is_commit;
    }
    return std::move(ending_);
}

}  // namespace dlog::backup
