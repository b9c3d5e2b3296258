#include "storage/recovery.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "storage/remote_range.h"

namespace dlog::storage {
namespace {

constexpr IndexEntry kUnknownEndEntry{Offset{INT64_MAX}, UINT64_MAX};

/// Files that other storage components create and clean up.
bool is_known_name(std::string_view name) {
    return name == kCheckpointFileName || name.ends_with(".tmp") || name.ends_with(".aside") ||
           name.ends_with(".tree") || name.ends_with(kCommitFileSuffix) || name == kTieredFileName;
}

}  // namespace

std::string_view recovery_note_text(RecoveryNote::Kind kind) {
    switch (kind) {
        case RecoveryNote::Kind::kTornTail:
            return "truncated a torn write at the end of a log";
        case RecoveryNote::Kind::kCorruption:
            return "part of a segment is corrupt and cannot be read";
        case RecoveryNote::Kind::kMissingSegment:
            return "a segment is missing";
        case RecoveryNote::Kind::kSetAside:
            return "set aside a segment that does not continue the log";
        case RecoveryNote::Kind::kLeftover:
            return "removed a segment that retention had dropped";
        case RecoveryNote::Kind::kForeignFile:
            return "ignored an unknown file";
        case RecoveryNote::Kind::kCheckpointMissing:
            return "the checkpoint is missing: scanning all segments";
        case RecoveryNote::Kind::kCheckpointCorrupt:
            return "the checkpoint is corrupt: scanning all segments";
        case RecoveryNote::Kind::kRemoteStateLost:
            return "both copies of the checkpoint are lost: this replica cannot detect duplicates "
                   "of records that are only in tiered storage";
    }
    DLOG_UNREACHABLE();
}

Recovery::Recovery(const RecoveryInput& input)
    : config_(input.config),
      now_(input.now),
      known_epochs_(input.epochs),
      epoch_max_(input.epoch_max),
      is_only_copy_(input.is_only_copy) {
    if (input.checkpoint) {
        auto image = decode_checkpoint(*input.checkpoint);
        has_checkpoint_ = image.has_value();
        is_checkpoint_corrupt_ = !has_checkpoint_;
        if (image) {
            out_.image = *std::move(image);
        } else {
            out_.notes.push_back({.kind = RecoveryNote::Kind::kCheckpointCorrupt,
                                  .file = std::string(kCheckpointFileName),
                                  .size_bytes = input.checkpoint->size(),
                                  .reason = CorruptionReason::kBadCrc});
        }
    }
    take_names(input.names);
    if (!input.checkpoint && listed_ == std::vector{Offset{0}}) {
        // A new log that never had a checkpoint. Nothing is known to be durable, so truncate a torn
        // write instead of leaving a permanent gap.
        has_checkpoint_ = true;
        out_.image = empty_image();
        out_.needs_checkpoint = true;
    }
    if (has_checkpoint_) {
        begin_from_checkpoint();
        return;
    }
    begin_from_names();
    // A guess that is too high would delete the remote records. The remote segment list corrects
    // one that is too low.
    if (std::ranges::count(input.names, kTieredFileName) > 0) {
        out_.image.remote_end = std::exchange(out_.image.log_start_offset, Offset{0});
        restore_remote_state(input.tiered);
    } else if (config_.spreads_records && !is_only_copy_ &&
               out_.image.log_start_offset > Offset{0}) {
        // This log may have had the only copy of earlier records, so it is not replaced. Reads of
        // them must fail, until another replica reports that they were deleted.
        leave_hole(Offset{0}, std::exchange(out_.image.log_start_offset, Offset{0}));
    }
}

/// Restores the producers and leader epochs that precede the first segment. The scan adds the rest.
void Recovery::restore_remote_state(ByteView tiered) {
    const Offset first = out_.image.remote_end;
    if (first == Offset{0}) return;
    const auto copy = decode_checkpoint(tiered);
    // An older copy could have an open transaction whose marker is no longer local.
    if (!copy || copy->recovery_point().offset < first) {
        out_.notes.push_back({.kind = RecoveryNote::Kind::kRemoteStateLost,
                              .file = std::string(kTieredFileName),
                              .size_bytes = tiered.size()});
        return;
    }
    for (const auto& [id, state] : producers_before(copy->producers, first)) {
        producers_.restore(id, state);
    }
    for (const EpochStart& epoch : copy->epochs) {
        if (epoch.start_offset < first) epochs_.append(epoch.epoch, epoch.start_offset);
    }
}

void Recovery::take_names(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
        const auto parsed = parse_segment_file_name(name);
        if (parsed && parsed->kind == FileKind::kLog) listed_.push_back(parsed->base_offset);
        if (parsed && parsed->kind != FileKind::kLog) indexed_.insert(parsed->base_offset);
        if (parsed || is_known_name(name)) continue;
        out_.notes.push_back({.kind = RecoveryNote::Kind::kForeignFile, .file = name});
    }
    std::ranges::sort(listed_);
}

void Recovery::add_note(RecoveryNote::Kind kind, Offset segment, std::uint64_t position,
                        std::uint64_t size_bytes, CorruptionReason reason) {
    out_.notes.push_back({.kind = kind,
                          .file = segment_file_name(segment, FileKind::kLog),
                          .position = position,
                          .size_bytes = size_bytes,
                          .reason = reason});
    out_.needs_checkpoint = true;
}

void Recovery::distrust(LogIntegrity integrity) {
    out_.integrity = std::max(out_.integrity, integrity);
}

bool Recovery::is_listed(Offset base) const {
    return std::ranges::binary_search(listed_, base);
}

Offset Recovery::next_listed(Offset base) const {
    const auto next = std::ranges::upper_bound(listed_, base);
    return next == listed_.end() ? kUnknownEndEntry.offset : *next;
}

void Recovery::leave_hole(Offset begin, Offset end) {
    DLOG_ASSERT(begin < end, begin, end);
    add_note(RecoveryNote::Kind::kMissingSegment, begin, 0, 0, CorruptionReason::kMissingFile);
    out_.damages.push_back({.segment = begin,
                            .first_offset = begin,
                            .next_offset = end,
                            .reason = CorruptionReason::kMissingFile});
}

void Recovery::set_aside_from(Offset base) {
    for (auto at = std::ranges::lower_bound(listed_, base); at != listed_.end(); ++at) {
        add_note(RecoveryNote::Kind::kSetAside, *at, 0, 0, CorruptionReason::kBadOffset);
        out_.repairs.push_back(SetAsideSegment{*at});
        distrust(LogIntegrity::kSuspect);
    }
}

// The functions below recover a log that has a valid checkpoint.

void Recovery::begin_from_checkpoint() {
    for (const EpochStart& epoch : out_.image.epochs)
        epochs_.append(epoch.epoch, epoch.start_offset);
    for (const auto& [id, state] : out_.image.producers) producers_.restore(id, state);
    transactions_ = EndedTransactions(std::move(out_.image.aborted));
    check_names_against_checkpoint();

    first_read_ = active().base_offset;
    index_ = SegmentIndex(active());
    if (!is_listed(active().base_offset)) {
        if (!active().is_empty()) return lose_active(CorruptionReason::kMissingFile);
        return set_aside_from(active().end_offset);
    }
    const LogPosition from = out_.image.recovery_point();
    scanner_.emplace(from.segment, IndexEntry{from.offset, from.position}, kUnknownEndEntry);
    is_probing_ = from.position > 0;
}

void Recovery::check_names_against_checkpoint() {
    const auto& segments = out_.image.segments;
    auto listed = listed_.begin();
    Offset covered = out_.image.local_log_start_offset();
    for (const Segment& segment : segments) {
        // An earlier recovery found these offsets missing, and they still are.
        if (covered < segment.base_offset) leave_hole(covered, segment.base_offset);
        covered = std::max(covered, segment.end_offset);
        for (; listed != listed_.end() && *listed < segment.base_offset; ++listed) {
            const bool is_leftover = *listed < out_.image.local_log_start_offset();
            add_note(is_leftover ? RecoveryNote::Kind::kLeftover : RecoveryNote::Kind::kForeignFile,
                     *listed, 0, 0, CorruptionReason::kBadOffset);
            if (is_leftover) out_.repairs.push_back(RemoveSegment{*listed});
        }
        if (listed != listed_.end() && *listed == segment.base_offset) {
            ++listed;
            continue;
        }
        if (&segment == &segments.back()) continue;  // The active segment may have no file yet.
        add_note(RecoveryNote::Kind::kMissingSegment, segment.base_offset, 0, segment.size_bytes,
                 CorruptionReason::kMissingFile);
        out_.damages.push_back({.segment = segment.base_offset,
                                .end_position = segment.size_bytes,
                                .first_offset = segment.base_offset,
                                .next_offset = segment.end_offset,
                                .reason = CorruptionReason::kMissingFile});
    }
}

/// The active segment's file is missing or ends before the recovery point. Its records become a
/// gap, and the log continues in another segment.
void Recovery::lose_active(CorruptionReason reason) {
    distrust(LogIntegrity::kDamaged);
    active().record_count = kNotCounted;
    const Segment lost = active();
    scanner_.reset();
    add_note(reason == CorruptionReason::kMissingFile ? RecoveryNote::Kind::kMissingSegment
                                                      : RecoveryNote::Kind::kCorruption,
             lost.base_offset, 0, lost.size_bytes, reason);
    if (reason == CorruptionReason::kMissingFile) {
        out_.damages.push_back({.segment = lost.base_offset,
                                .end_position = lost.size_bytes,
                                .first_offset = lost.base_offset,
                                .next_offset = lost.end_offset,
                                .reason = reason});
    }
    // A later segment may have been created since the checkpoint.
    const Offset next = next_listed(lost.end_offset - 1);
    if (next != kUnknownEndEntry.offset) {
        if (next > lost.end_offset) leave_hole(lost.end_offset, next);
        enter_segment(next);
        return start_scan(next);
    }
    enter_segment(lost.end_offset);
    out_.has_active_file = false;
}

/// Makes a new, empty segment at `base` the active one.
void Recovery::enter_segment(Offset base) {
    out_.image.segments.push_back({.base_offset = base, .end_offset = base});
    out_.image.active_first_timestamp = kNoTimestamp;
    index_ = SegmentIndex(base);
    batch_count_ = 0;
    first_corruption_.reset();
    end_corruption_.reset();
    has_intact_after_corruption_ = false;
}

void Recovery::start_scan(Offset base) {
    const Offset end = has_checkpoint_ ? kUnknownEndEntry.offset : next_listed(base);
    scanner_.emplace(base, IndexEntry{base, 0}, IndexEntry{end, kUnknownEndEntry.position});
}

/// Handles the end of a segment scanned after the recovery point.
void Recovery::end_of_tail_segment() {
    const Offset base = active().base_offset;
    const std::uint64_t file_size = scanner_->end_position();
    out_.scanned_bytes += scanner_->scanned_bytes();
    out_.has_active_file = true;
    // If the checkpoint covers nothing of this file, its directory entry may be unsynced too.
    const bool is_new = active().size_bytes == scanner_->scanned_bytes();
    // If a killed process has left a truncation unsynced, a power loss could put bytes between this
    // segment and the next.
    if (scanner_->scanned_bytes() > 0 || is_new || is_listed(active().end_offset)) {
        const std::uint64_t begin = file_size - scanner_->scanned_bytes();
        out_.unsynced.push_back({base, begin, std::max(begin, active().size_bytes)});
    }
    scanner_.reset();

    if (first_corruption_) {
        const std::uint64_t position = first_corruption_->position;
        DLOG_ASSERT(position == active().size_bytes, position, active().size_bytes);
        add_note(RecoveryNote::Kind::kTornTail, base, position, file_size - position,
                 first_corruption_->reason);
        out_.notes.back().has_intact_after = has_intact_after_corruption_;
        out_.repairs.push_back(TruncateSegment{base, position});
        distrust(LogIntegrity::kSuspect);
        return set_aside_from(base + 1);
    }
    const Offset end = active().end_offset;
    if (active().is_empty()) return set_aside_from(base + 1);
    if (!is_listed(end)) return set_aside_from(base + 1);
    // The next segment begins where this one ends.
    start_scan(end);
}

// The functions below recover a log that has no valid checkpoint.

void Recovery::begin_from_names() {
    out_.needs_checkpoint = true;
    if (is_checkpoint_corrupt_ || !listed_.empty()) distrust(LogIntegrity::kDamaged);
    if (listed_.empty()) {
        out_.image = empty_image();
        return;
    }
    if (!is_checkpoint_corrupt_) {
        out_.notes.push_back({.kind = RecoveryNote::Kind::kCheckpointMissing,
                              .file = std::string(kCheckpointFileName),
                              .reason = CorruptionReason::kMissingFile});
    }
    const Offset first = listed_.front();
    out_.image.log_start_offset = first;
    enter_segment(first);
    start_scan(first);
}

void Recovery::end_of_listed_segment() {
    Segment& segment = active();
    const Offset next = next_listed(segment.base_offset);
    const std::uint64_t file_size = scanner_->end_position();
    out_.scanned_bytes += scanner_->scanned_bytes();
    out_.unsynced.push_back({segment.base_offset, 0, file_size});
    out_.has_active_file = true;
    if (next == kUnknownEndEntry.offset) return end_of_last_listed_segment(segment);

    // This is not the last segment, so corruption at its end extends to the start of the next.
    if (end_corruption_) {
        note_corruption(*end_corruption_);
        segment.end_offset = next;
        segment.record_count = kNotCounted;
    }
    segment.size_bytes = file_size;
    const Offset end = segment.end_offset;
    if (segment.is_empty()) out_.image.segments.pop_back();
    if (end < next) leave_hole(end, next);
    enter_segment(next);
    start_scan(next);
}

void Recovery::end_of_last_listed_segment(const Segment& scanned) {
    const Offset base = scanned.base_offset;
    scanner_.reset();
    if (!end_corruption_) return;
    const std::uint64_t position = end_corruption_->position;
    if (batch_count_ > 0) {
        add_note(RecoveryNote::Kind::kTornTail, base, position,
                 end_corruption_->end_position - position, end_corruption_->reason);
        out_.repairs.push_back(TruncateSegment{base, position});
        out_.unsynced.back().end = position;
        return;
    }
    // No batch is intact. Rename the file to .aside for the operator, and start an empty segment.
    add_note(RecoveryNote::Kind::kSetAside, base, 0, end_corruption_->end_position,
             end_corruption_->reason);
    out_.repairs.push_back(SetAsideSegment{base});
    out_.unsynced.pop_back();
    out_.has_active_file = false;
}

// The functions below request file bytes and process them.

std::optional<NeedBytes> Recovery::need() const {
    if (!scanner_) return std::nullopt;
    auto need = scanner_->need();
    if (need && is_probing_) {
        --need->position;
        ++need->size_bytes;
    }
    return need;
}

void Recovery::feed(ByteView bytes) {
    DLOG_ASSERT(scanner_.has_value());
    if (is_probing_) {
        is_probing_ = false;
        if (bytes.empty()) return lose_active(CorruptionReason::kTruncated);
        bytes = bytes.subspan(1);
    }
    if (has_checkpoint_ && scanner_->need()->segment != active().base_offset) {
        // The previous segment ended cleanly and the next one exists, so make it active.
        enter_segment(active().end_offset);
        out_.needs_checkpoint = true;
    }
    scanner_->feed(bytes);
    drain();
}

void Recovery::drain() {
    while (const auto event = scanner_->next()) {
        if (const auto* batch = std::get_if<SegmentScanner::Batch>(&*event)) {
            if (has_checkpoint_ && first_corruption_) {
                has_intact_after_corruption_ = true;
            } else {
                apply(*batch);
            }
            continue;
        }
        Corruption corruption = std::get<Corruption>(*event);
        bool reaches_end = !scanner_->need() && corruption.end_position == scanner_->end_position();
        const bool is_kept =
            !has_checkpoint_ || (is_only_copy_ && !first_corruption_ && !scanner_->looks_torn());
        const Offset next_segment = next_listed(corruption.first_offset);
        if (has_checkpoint_ && is_kept && reaches_end && next_segment != kUnknownEndEntry.offset) {
            corruption.next_offset = next_segment;
            reaches_end = false;
        }
        if (!first_corruption_ && (reaches_end || !is_kept)) first_corruption_ = corruption;
        if (reaches_end) {
            end_corruption_ = corruption;
            // The offsets of the last batch are unknown, so it is truncated, but not silently.
            if (has_checkpoint_ && is_kept) {
                add_note(RecoveryNote::Kind::kCorruption, corruption.segment, corruption.position,
                         corruption.end_position - corruption.position, corruption.reason);
            }
        } else if (is_kept) {
            note_corruption(corruption);
            index_.skip_to({corruption.next_offset, corruption.end_position});
            active().skip_to(corruption.next_offset, corruption.end_position);
        }
    }
    if (scanner_->need()) return;
    if (has_checkpoint_) {
        end_of_tail_segment();
    } else {
        end_of_listed_segment();
    }
}

void Recovery::apply(const SegmentScanner::Batch& batch) {
    Segment& segment = active();
    DLOG_ASSERT(batch.place.base_offset == segment.end_offset, batch.place.base_offset,
                segment.end_offset);
    const record::BatchHeader& header = batch.header;
    if (segment.is_empty()) {
        out_.image.active_first_timestamp =
            header.max_timestamp.ms >= 0 ? header.max_timestamp : now_;
    }
    ++batch_count_;
    index_.add(batch.place, config_.index_interval_bytes);
    DLOG_ASSERT(batch.place.position == segment.size_bytes, batch.place.position,
                segment.size_bytes);
    segment.add(header);
    segment.last_append = now_;
    const LeaderEpoch known = known_epochs_.epoch_of(header.last_offset());
    const LeaderEpoch epoch = known == kNoEpoch ? header.leader_epoch : known;
    // Either the batch is corrupt, or the epochs are those of an older copy of the journal.
    if (known != kNoEpoch && header.leader_epoch > known_epochs_.latest())
        distrust(LogIntegrity::kDamaged);
    if (epoch_max_ == kNoEpoch || epoch <= epoch_max_) epochs_.append(epoch, header.base_offset);
    if (is_remote_batch(header)) out_.image.remote_end = header.next_offset();
    const Timestamp written = header.max_timestamp.ms >= 0 ? header.max_timestamp : now_;
    if (batch.end_marker) {
        const auto ended =
            producers_.update(*batch.end_marker, header.base_offset, written, nullptr);
        if (ended) transactions_.add(*ended, producers_.first_open());
        if (ended) out_.image.commit_index.add_transaction(*ended);
    } else {
        producers_.update(header, written, nullptr);
    }
    out_.needs_checkpoint = true;
}

void Recovery::note_corruption(const Corruption& corruption) {
    add_note(RecoveryNote::Kind::kCorruption, corruption.segment, corruption.position,
             corruption.end_position - corruption.position, corruption.reason);
    out_.damages.push_back(corruption);
}

void Recovery::feed_missing() {
    DLOG_ASSERT(scanner_.has_value());
    is_probing_ = false;
    if (!has_checkpoint_) {
        // The file was listed but has disappeared. Treat it as empty.
        scanner_->feed({});
        return drain();
    }
    const bool is_next = scanner_->need()->segment != active().base_offset;
    if (!is_next && !active().is_empty()) return lose_active(CorruptionReason::kMissingFile);
    // The log ends with the previous segment, or has never had a record.
    scanner_.reset();
    if (!is_next) out_.has_active_file = false;
}

void Recovery::feed_unreadable() {
    DLOG_ASSERT(scanner_.has_value());
    const Offset segment = scanner_->need()->segment;
    const Offset next = next_listed(segment);
    const bool is_end = has_checkpoint_ || next == kUnknownEndEntry.offset;
    add_note(RecoveryNote::Kind::kCorruption, segment, scanner_->need()->position, 0,
             CorruptionReason::kUnreadable);
    scanner_.reset();
    if (is_end) {
        out_.must_stay_offline = true;
        return;
    }
    // An unreadable part of a middle segment becomes a gap up to the next segment.
    Segment& hurt = active();
    out_.damages.push_back({.segment = segment,
                            .position = hurt.size_bytes,
                            .end_position = hurt.size_bytes,
                            .first_offset = hurt.end_offset,
                            .next_offset = next,
                            .reason = CorruptionReason::kUnreadable});
    if (hurt.is_empty()) out_.image.segments.pop_back();
    enter_segment(next);
    start_scan(next);
}

RecoveredLog Recovery::finish() {
    DLOG_ASSERT(!need());
    if (index_.base_offset() != active().base_offset ||
        index_.covers_to() != IndexEntry{active().end_offset, active().size_bytes}) {
        index_ = SegmentIndex(active());
    }
    out_.active_index = std::move(index_);
    for (auto at = indexed_.lower_bound(first_read_); at != indexed_.end(); ++at) {
        out_.stale_indexes.push_back({*at});
    }
    out_.image.epochs.assign(epochs_.entries().begin(), epochs_.entries().end());
    out_.image.producers = producers_.states();
    out_.image.aborted = transactions_.aborted();
    out_.image.is_clean = !out_.needs_checkpoint;
    return std::move(out_);
}

}  // namespace dlog::storage
