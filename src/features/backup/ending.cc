#include "backup/ending.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/assert.h"
#include "base/hybrid_conversions.h"
#include "record/builder.h"
#include "record/reader.h"

namespace dlog::backup {

namespace {

/// A shorter delay between a record's timestamp and its commit is ordinary latency, and a longer
/// one is imported history. Clocks are at most 3 s ahead, after a crash.
constexpr std::int64_t kLateCommitMsMin = 100;
constexpr std::int64_t kLateCommitMsMax = 4000;

}  // namespace

void Ending::append(Buffer batch) {
    record::set_base_offset(batch.mutable_view(), end);
    last = BatchMark::of(*record::read_batch_header(batch.view()));
    tail.push_back(std::move(batch));
    ++end;
}

void Ending::append_marker(const record::EndMarker& marker, Timestamp time) {
    append(record::build_end_marker(marker, time));
}

Ending whole_ending(const SavedPartition& saved) {
    Ending ending{.whole_end = saved.end, .end = saved.end};
    if (!saved.segments.empty()) ending.last = saved.segments.back().contents.last;
    return ending;
}

bool may_lack_versions(const SavedPartition& saved, const Cut& cut) {
    if (cut.end <= saved.start) return false;
    Offset stable = cut.end;
    for (const auto& excluded : cut.excluded) stable = std::min(stable, excluded.first_offset);
    return std::ranges::any_of(saved.segments, [&](const Segment& segment) {
        return segment.contents.first < cut.end && segment.compacted_end > stable;
    });
}

EndingBuilder::EndingBuilder(const SavedPartition& saved, Cut cut, HybridTime next_time)
    : start_(saved.start),
      cut_(std::move(cut)),
      next_time_(next_time),
      ending_{.whole_end = cut_.end, .end = cut_.end} {
    DLOG_ASSERT(cut_.end >= saved.start && cut_.end <= saved.end, cut_.end, saved.start, saved.end);
}

void EndingBuilder::check_next(Timestamp written_at) {
    const Timestamp committed_at = timestamp_of(next_time_);
    const bool is_late = written_at.ms <= committed_at.ms - kLateCommitMsMin &&
                         written_at.ms >= committed_at.ms - kLateCommitMsMax;
    if (is_late && next_time_ > cut_.time && written_at <= timestamp_of(cut_.time)) {
        ending_.late_commit = committed_at;
    }
}

bool EndingBuilder::skip(const Contents& segment) {
    // A restore does not read this segment, so its newest timestamp stands for its first.
    if (segment.first == cut_.end) check_next(segment.time_max);
    if (segment.first >= cut_.end) return true;
    if (segment.end() > cut_.end) return false;
    if (segment.has_transactions && segment.end() > cut_.first_open) return false;
    ending_.last = segment.last;
    return true;
}

record::Result<void> EndingBuilder::take(ByteView batches) {
    for (record::BatchSplitter splitter(batches);;) {
        DLOG_TRY_ASSIGN(const auto batch, splitter.next());
        if (!batch) return {};
        const record::BatchHeader& header = batch->header;
        if (header.base_offset == cut_.end) check_next(header.max_timestamp);
        if (header.next_offset() > cut_.end) return {};
        if (header.next_offset() <= start_) continue;
        ending_.last = BatchMark::of(header);
        if (header.is_control()) {
            open_.erase(header.producer_id);
        } else if (header.is_transactional()) {
            open_[header.producer_id] = header.producer_epoch;
        }
    }
}

Ending EndingBuilder::finish() {
    std::set<ProducerId> excluded;
    for (const auto& transaction : cut_.excluded) excluded.insert(transaction.producer_id);
    for (const auto& [producer, epoch] : open_) {
        ending_.append_marker({.producer_id = producer,
                               .producer_epoch = epoch,
                               .is_commit = !excluded.contains(producer)},
                              timestamp_of(cut_.time));
    }
    return std::move(ending_);
}

}  // namespace dlog::backup
