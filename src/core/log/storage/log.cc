#include "storage/log.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "record/batch.h"
#include "storage/batches.h"
#include "storage/remote_range.h"

namespace dlog::storage {
namespace {

/// A restart scans the data persisted after the last checkpoint: normally at most this much.
constexpr std::uint64_t kCheckpointBytesMax = std::uint64_t{64} << 20;
/// A checkpoint lists every segment and aborted transaction. A large one is written only after this
/// many times its size has been appended.
constexpr std::uint64_t kCheckpointCostFactor = 16;
constexpr std::uint64_t kCheckpointSegmentBytes = 56;

}  // namespace

Log::Log(LogConfig config, LogImage image, SegmentIndex index, bool has_active_file,
         std::uint64_t seed)
    : config_(config),
      seed_(seed),
      log_start_offset_(image.log_start_offset),
      remote_end_(image.remote_end),
      segments_(std::move(image.segments)),
      active_first_timestamp_(image.active_first_timestamp),
      transactions_(std::move(image.aborted)),
      commit_index_(std::move(image.commit_index)),
      active_index_(std::make_shared<SegmentIndex>(std::move(index))),
      tail_({active().end_offset, active().base_offset, active().size_bytes}),
      last_created_(has_active_file ? active().base_offset : active().base_offset - 1),
      cleaned_to_(image.cleaned_to),
      is_swap_noted_(image.swapping.has_value()) {
    DLOG_ASSERT(active_index_->base_offset() == active().base_offset, active().base_offset);
    DLOG_ASSERT(
        active_index_->covers_to() == (IndexEntry{active().end_offset, active().size_bytes}),
        active().end_offset, active().size_bytes);
    for (const Segment& segment : segments_) size_bytes_ += segment.size_bytes;
    for (const EpochStart& epoch : image.epochs) epochs_.append(epoch.epoch, epoch.start_offset);
    for (const auto& [id, state] : image.producers) producers_.restore(id, state);
    if (config_.is_copy) producers_.end_deleted_transactions(log_start_offset_);
    marks_.push_back(mark_here());
    is_dirty_ = !image.is_clean;
}

// The functions below append batches and roll segments.

bool Log::must_roll(const record::BatchHeader& header, Timestamp now) const {
    const Segment& segment = active();
    if (segment.is_empty()) return false;
    if (segment.base_offset == full_segment_) return true;
    // A segment with remote batches could be neither counted nor dropped if it also had records.
    if (segment.end_offset == remote_end_ && !is_remote_batch(header)) return true;
    const std::int64_t room = config_.segment_bytes - static_cast<std::int64_t>(segment.size_bytes);
    if (static_cast<std::int64_t>(header.size_bytes()) > room) return true;
    // Index entries hold 32-bit distances from the base offset; Kafka's have 31 bits.
    if (header.last_offset().since(segment.base_offset) > INT32_MAX) return true;
    if (static_cast<std::int64_t>(active_index_->file_bytes()) >= config_.segment_index_bytes) {
        return true;
    }
    // Use the record timestamps if present, as in Kafka's LogSegment.timeWaitedForRoll.
    const std::int64_t jitter_ms =
        config_.segment_jitter_ms <= 0
            ? 0
            : static_cast<std::int64_t>(
                  mix_bits(seed_ ^ static_cast<std::uint64_t>(segment.base_offset.value)) %
                  static_cast<std::uint64_t>(config_.segment_jitter_ms));
    const Timestamp newest = header.max_timestamp.ms >= 0 ? header.max_timestamp : now;
    // This follows Kafka's LogConfig.maxSegmentMs.
    const std::int64_t segment_ms =
        config_.compacts ? std::min(config_.segment_ms, config_.max_compaction_lag_ms)
                         : config_.segment_ms;
    return newest.ms - active_first_timestamp_.ms > segment_ms - jitter_ms;
}

void Log::roll() {
    DLOG_ASSERT(!active().is_empty(), active().base_offset);
    const Offset base = log_end_offset();
    auto index = std::exchange(active_index_, std::make_shared<SegmentIndex>(base));
    sealed_.push_back({.segment = active().base_offset, .index = std::move(index)});
    DLOG_ASSERT(base == active().end_offset, base, active().end_offset);
    segments_.push_back({.base_offset = base, .end_offset = base});
    active_first_timestamp_ = kNoTimestamp;
    tail_.roll(base);
}

Result<Appended> Log::append(Buffer batch, LeaderEpoch epoch, Timestamp now) {
    auto header = record::read_batch_header(batch.view());
    if (!header || header->size_bytes() != batch.size()) return unexpected(Error::kBadBatch);
    if (static_cast<std::int64_t>(batch.size()) > config_.segment_bytes) {
        return unexpected(Error::kBatchTooLarge);
    }
    const Offset base = log_end_offset();
    if (base > kOffsetMax) return unexpected(Error::kBadBatch);

    std::optional<record::EndMarker> marker;
    if (header->is_control()) {
        const auto read = record::read_end_marker(batch.view());
        if (!read) return unexpected(Error::kBadBatch);
        marker = *read;
        DLOG_TRY(producers_.check(*marker));
    }
    DLOG_TRY_ASSIGN(const auto earlier, producers_.check(*header));
    const bool stamps = config_.timestamp_type == TimestampType::kLogAppendTime;
    if (earlier) {
        return Appended{.base_offset = earlier->base_offset,
                        .next_offset = earlier->next_offset,
                        .log_append_time = stamps ? earlier->timestamp : kNoTimestamp,
                        .is_duplicate = true};
    }
    header->base_offset = base;
    header->leader_epoch = epoch;
    record::set_base_offset(batch.mutable_view(), base);
    record::set_leader_epoch(batch.mutable_view(), epoch);
    if (stamps) {
        record::set_log_append_time(batch.mutable_view(), now);
        header->max_timestamp = now;
    }
    add(*header, marker, batch, now);
    return Appended{.base_offset = base,
                    .next_offset = header->next_offset(),
                    .log_append_time = stamps ? now : kNoTimestamp};
}

Result<Appended> Log::append_replicated(const Buffer& batch, Timestamp now) {
    const auto header = record::read_batch_header(batch.view());
    if (!header || header->size_bytes() != batch.size() || batch.size() > kBatchBytesMax) {
        return unexpected(Error::kBadBatch);
    }
    const Offset base = log_end_offset();
    if (header->base_offset != base || base > kOffsetMax ||
        header->leader_epoch < std::max(LeaderEpoch{0}, epochs_.latest())) {
        return unexpected(Error::kBadBatch);
    }
    std::optional<record::EndMarker> marker;
    if (header->is_control()) {
        // A marker that compaction has emptied has no records left to commit or abort.
        if (const auto read = record::read_end_marker(batch.view())) marker = *read;
    }
    add(*header, marker, batch, now);
    if (is_remote_batch(*header)) remote_end_ = header->next_offset();
    return Appended{.base_offset = base, .next_offset = header->next_offset()};
}

void Log::add(const record::BatchHeader& header, const std::optional<record::EndMarker>& marker,
              const Buffer& batch, Timestamp now) {
    if (must_roll(header, now)) roll();
    add_to_segment(header, now);
    epochs_.append(header.leader_epoch, header.base_offset);
    if (marker) {
        const auto ended = producers_.update(*marker, header.base_offset, now, &marks_.back().undo);
        if (ended) transactions_.add(*ended, producers_.first_open());
        if (ended) commit_index_.add_transaction(*ended);
    } else {
        producers_.update(header, now, &marks_.back().undo);
    }
    tail_.append(batch, header.next_offset());
}

void Log::add_to_segment(const record::BatchHeader& header, Timestamp now) {
    Segment& segment = active();
    if (segment.is_empty()) {
        active_first_timestamp_ = header.max_timestamp.ms >= 0 ? header.max_timestamp : now;
    }
    active_index_->add({.base_offset = header.base_offset,
                        .next_offset = header.next_offset(),
                        .position = segment.size_bytes,
                        .size_bytes = header.size_bytes(),
                        .max_timestamp = header.max_timestamp},
                       config_.index_interval_bytes);
    segment.add(header);
    segment.last_append = now;
    size_bytes_ += header.size_bytes();
}

// The functions below manage marks: saved positions to which the log can roll back after an I/O
// error.

Log::Mark Log::mark_here() {
    return {.id = ++next_mark_id_,
            .at = tail_.end(),
            .segment = active(),
            .first_timestamp = active_first_timestamp_};
}

const Log::Mark& Log::written_mark() const {
    DLOG_ASSERT(marks_.size() > (is_writing_ ? 1U : 0U), marks_.size());
    return marks_[marks_.size() - (is_writing_ ? 2 : 1)];
}

void Log::merge_marks() {
    // Keep only the rollback points at the persisted position, at syncs in progress and at the
    // written position. No other one can be needed.
    for (std::size_t i = 1; i + 1 < marks_.size();) {
        if (marks_[i].is_sync_target) {
            ++i;
            continue;
        }
        auto& older = marks_[i - 1].undo;
        for (auto& [id, before] : marks_[i].undo) older.try_emplace(id, before);
        marks_.erase(marks_.begin() + static_cast<std::ptrdiff_t>(i));
    }
}

void Log::drop_active() {
    const Offset base = active().base_offset;
    size_bytes_ -= active().size_bytes;
    verified_.forget(base, 0);
    forget_repairs(base);
    repairs_.push_back(RemoveSegment{base});
    segments_.pop_back();
}

void Log::drop_segments_after(const Mark& mark) {
    while (active().base_offset > mark.segment.base_offset) {
        drop_active();
        if (active().base_offset > mark.segment.base_offset) continue;
        // The segment that was active at the rollback point becomes active again.
        const auto sealed = std::ranges::find(sealed_, active().base_offset, &SealedIndex::segment);
        DLOG_ASSERT(sealed != sealed_.end(), active().base_offset);
        active_index_ = std::make_shared<SegmentIndex>(*sealed->index);
        sealed_.erase(sealed, sealed_.end());
    }
}

/// A new repair step for a file replaces earlier ones, which could fail on a deleted file.
void Log::forget_repairs(Offset segment) {
    std::erase_if(repairs_, [&](const WriteStep& step) {
        const auto* cut = std::get_if<TruncateSegment>(&step);
        const auto* remove = std::get_if<RemoveSegment>(&step);
        return (cut != nullptr && cut->segment == segment) ||
               (remove != nullptr && remove->segment == segment);
    });
}

LostRange Log::roll_back_to_mark() {
    Mark& mark = marks_.back();
    const LostRange lost{mark.at.offset, log_end_offset()};
    if (tail_.end() == mark.at) return lost;
    if (lost.begin_offset < lost.end_offset) ++generation_;
    const bool has_file = mark.segment.base_offset <= last_created_;

    drop_segments_after(mark);
    DLOG_ASSERT(active().base_offset == mark.segment.base_offset, active().base_offset);
    size_bytes_ -= active().size_bytes - mark.segment.size_bytes;
    active() = mark.segment;
    active_first_timestamp_ = mark.first_timestamp;
    active_index_->truncate(mark.segment);
    remote_end_ = std::min(remote_end_, mark.at.offset);
    epochs_.truncate_end(mark.at.offset);
    producers_.apply(mark.undo);
    transactions_.truncate_end(mark.at.offset);
    commit_index_.truncate_end(mark.at.offset);
    mark.undo.clear();
    verified_.forget(mark.at.segment, mark.at.position);
    if (mark.at.offset >= tail_.begin().offset) {
        tail_.truncate(mark.at);
    } else {
        tail_.reset(mark.at);
    }
    last_created_ = std::min(last_created_, mark.segment.base_offset);
    forget_repairs(mark.at.segment);
    if (has_file) {
        repairs_.push_back(TruncateSegment{mark.at.segment, mark.at.position});
    } else {
        // The failed write may have created the file, and recovery would treat it as part of the
        // log.
        repairs_.push_back(RemoveSegment{mark.at.segment});
    }
    return lost;
}

// The functions below plan writes and syncs, and record their results.

bool Log::has_unwritten() const {
    if (is_writing_) return tail_.end() != marks_.back().at;
    return !repairs_.empty() || tail_.end() != marks_.back().at;
}

void Log::add_segment_writes(WritePlan& plan, const Segment& segment, const LogPosition& from) {
    const Offset base = segment.base_offset;
    const std::uint64_t position = base == from.segment ? from.position : 0;
    DLOG_ASSERT(position <= segment.size_bytes, position, segment.size_bytes);
    if (segment.size_bytes > position) {
        if (base > plan_.last_created) {
            plan.steps.push_back(CreateSegment{base});
            plan_.last_created = base;
        }
        const std::uint64_t size = segment.size_bytes - position;
        plan.steps.push_back(WriteBytes{.segment = base,
                                        .position = position,
                                        .parts = tail_.slices_from(base, position),
                                        .size_bytes = size});
        plan.size_bytes += size;
    }
    const auto sealed = std::ranges::find(sealed_, base, &SealedIndex::segment);
    if (sealed != sealed_.end() && !sealed->is_written) {
        plan.steps.push_back(SealSegment{base, sealed->index});
    }
}

WritePlan Log::take_writes() {
    DLOG_ASSERT(!is_writing_);
    WritePlan plan;
    if (!has_unwritten()) return plan;
    const LogPosition from = marks_.back().at;
    plan_ = {.last_created = last_created_, .repair_count = repairs_.size()};
    plan.steps = repairs_;
    const auto first = std::ranges::lower_bound(segments_, from.segment, {}, &Segment::base_offset);
    for (auto segment = first; segment != segments_.end(); ++segment) {
        add_segment_writes(plan, *segment, from);
    }
    marks_.push_back(mark_here());
    is_writing_ = true;
    return plan;
}

void Log::written() {
    DLOG_ASSERT(is_writing_);
    is_writing_ = false;
    repairs_.erase(repairs_.begin(),
                   repairs_.begin() + static_cast<std::ptrdiff_t>(plan_.repair_count));
    last_created_ = plan_.last_created;
    for (SealedIndex& sealed : sealed_) {
        if (sealed.segment < marks_.back().at.segment) sealed.is_written = true;
    }
    mark_written_verified(marks_[marks_.size() - 2].at, marks_.back().at);
    merge_marks();
}

/// These bytes were validated before the write, so reads can serve them without a second CRC check.
void Log::mark_written_verified(const LogPosition& from, const LogPosition& to) {
    auto segment = std::ranges::lower_bound(segments_, from.segment, {}, &Segment::base_offset);
    for (; segment != segments_.end() && segment->base_offset <= to.segment; ++segment) {
        const Offset base = segment->base_offset;
        verified_.mark_verified(base, base == from.segment ? from.position : 0,
                                base == to.segment ? to.position : segment->size_bytes);
    }
}

LostRange Log::write_failed() {
    DLOG_ASSERT(is_writing_ && marks_.size() >= 2, marks_.size());
    is_writing_ = false;
    auto undo = std::move(marks_.back().undo);
    marks_.pop_back();
    for (auto& [id, before] : undo) marks_.back().undo.try_emplace(id, before);
    return roll_back_to_mark();
}

bool Log::is_cut_pending(Offset segment) const {
    return std::ranges::any_of(repairs_, [&](const WriteStep& step) {
        const auto* cut = std::get_if<TruncateSegment>(&step);
        return cut != nullptr && cut->segment == segment;
    });
}

SyncTarget Log::sync_target() {
    const std::size_t written = marks_.size() - (is_writing_ ? 2 : 1);
    Mark& mark = marks_[written];
    const LogPosition& from = marks_.front().at;
    if (mark.at.offset == from.offset) return {.end_offset = mark.at.offset};
    SyncTarget target{.end_offset = mark.at.offset, .mark_id = mark.id};
    if (written > 0) mark.is_sync_target = true;
    auto segment = std::ranges::lower_bound(segments_, from.segment, {}, &Segment::base_offset);
    for (; segment != segments_.end() && segment->base_offset <= mark.at.segment; ++segment) {
        const bool is_first = segment->base_offset == from.segment;
        const bool is_last = segment->base_offset == mark.at.segment;
        const std::uint64_t begin = is_first ? from.position : 0;
        const std::uint64_t end = is_last ? mark.at.position : segment->size_bytes;
        if (end > begin) target.segments.push_back(segment->base_offset);
    }
    return target;
}

void Log::persisted(const SyncTarget& target) {
    const auto mark = std::ranges::find(marks_, target.mark_id, &Mark::id);
    if (mark == marks_.begin() || mark == marks_.end()) return;
    const Offset from = marks_.front().segment.base_offset;
    const std::uint64_t from_position = marks_.front().at.position;
    marks_.erase(marks_.begin(), mark);
    Mark& front = marks_.front();
    front.is_sync_target = false;
    persisted_since_checkpoint_ +=
        front.at.segment == from ? front.at.position - from_position : front.at.position;
    is_dirty_ = true;
    if (front.at.segment != from) is_checkpoint_urgent_ = true;
    std::erase_if(sealed_, [&](const SealedIndex& sealed) {
        return sealed.is_written && sealed.segment < front.at.segment;
    });
}

LostRange Log::sync_failed() {
    DLOG_ASSERT(!is_writing_);
    while (marks_.size() > 1) {
        auto undo = std::move(marks_.back().undo);
        marks_.pop_back();
        for (auto& [id, before] : undo) marks_.back().undo.try_emplace(id, before);
    }
    return roll_back_to_mark();
}

std::uint64_t Log::unsynced_bytes() const {
    std::uint64_t bytes = 0;
    const LogPosition& from = marks_.front().at;
    for (auto segment = segments_.rbegin();
         segment != segments_.rend() && segment->base_offset >= from.segment; ++segment) {
        bytes += segment->size_bytes;
        if (segment->base_offset == from.segment) bytes -= from.position;
    }
    return bytes;
}

std::int64_t Log::unsynced_records() const {
    return log_end_offset().since(persisted_offset());
}

// The functions below track open and aborted transactions.

Offset Log::last_stable_offset(Offset high_watermark) const {
    Offset stable = high_watermark;
    if (const auto open = producers_.first_open()) stable = std::min(stable, *open);
    if (const auto ended = transactions_.first_uncommitted(high_watermark)) {
        stable = std::min(stable, *ended);
    }
    // An open transaction may begin before the log start, so clamp the result.
    return std::max(stable, std::min(log_start_offset_, high_watermark));
}

// --- Checkpoints

CheckpointNeed Log::checkpoint_need() const {
    if (!is_dirty_) return CheckpointNeed::kNone;
    const std::uint64_t cost = segments_.size() * kCheckpointSegmentBytes +
                               transactions_.aborted().size() * sizeof(AbortedTransaction);
    const bool is_worth_it = cost < (std::uint64_t{64} << 10) ||
                             persisted_since_checkpoint_ >= kCheckpointCostFactor * cost;
    if (is_checkpoint_urgent_ && is_worth_it) return CheckpointNeed::kNow;
    if (persisted_since_checkpoint_ >= kCheckpointBytesMax) return CheckpointNeed::kNow;
    return CheckpointNeed::kSome;
}

LogImage Log::image(bool is_clean) const {
    const Mark& mark = marks_.front();
    LogImage image;
    image.log_start_offset = log_start_offset_;
    if (has_remote_range()) image.remote_end = std::min(remote_end_, mark.at.offset);
    image.active_first_timestamp = mark.first_timestamp;
    image.is_clean = is_clean && mark.at == tail_.end();
    image.cleaned_to = std::min(cleaned_to_, mark.at.offset);
    image.commit_index = commit_index_;
    image.commit_index.truncate_end(mark.at.offset);
    if (swapping_) image.swapping = swapping_->base_offset;
    for (const Segment& segment : segments_) {
        if (segment.base_offset >= mark.segment.base_offset) break;
        image.segments.push_back(segment);
    }
    image.segments.push_back(mark.segment);
    for (const EpochStart& epoch : epochs_.entries()) {
        // Omit an epoch that begins at the persisted position, unless retention moved its start
        // there.
        if (epoch.start_offset < mark.at.offset || epoch.start_offset == log_start_offset_) {
            image.epochs.push_back(epoch);
        }
    }
    // Restore the producer states at the persisted position by undoing later changes in reverse
    // order.
    ProducerTable producers = producers_;
    for (auto later = marks_.rbegin(); later != marks_.rend(); ++later) {
        producers.apply(later->undo);
    }
    image.producers = producers.states();
    for (const AbortedTransaction& aborted : transactions_.aborted()) {
        if (aborted.marker_offset >= mark.at.offset) break;
        image.aborted.push_back(aborted);
    }
    return image;
}

void Log::checkpointed(const LogImage& image) {
    const LogPosition& now = marks_.front().at;
    const LogPosition then = image.recovery_point();
    const Offset first_segment = image.segments.front().base_offset;
    if (uncovered_cut_ && first_segment >= uncovered_cut_->first_segment &&
        then.offset <= uncovered_cut_->end) {
        uncovered_cut_.reset();
    }
    if (!uncovered_cut_) commit_index_.saved(then.offset);
    // A checkpoint written during a truncation may extend past the current log end.
    const bool is_same_segment = now.segment == then.segment && now.position >= then.position;
    persisted_since_checkpoint_ =
        is_same_segment ? now.position - then.position : persisted_since_checkpoint_;
    is_swap_noted_ = image.swapping.has_value();
    is_checkpoint_urgent_ = !is_same_segment || log_start_offset_ != image.log_start_offset ||
                            (has_remote_range() && first_segment != segments_[0].base_offset) ||
                            is_swap_noted_ != swapping_.has_value() ||
                            cleaned_to_ != image.cleaned_to;
    is_dirty_ = now != then || is_checkpoint_urgent_ ||
                (image.commit_index.refill_start() &&
                 image.commit_index.refill_start() != commit_index_.refill_start());
}

}  // namespace dlog::storage
