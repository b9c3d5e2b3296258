#include "coordination/delivery/share_partition.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dlog::delivery {

using protocol::ErrorCode;

namespace {

/// With a lower delivery limit, every redelivery would be isolated.
constexpr std::int16_t kIsolatingLimitMin = 3;

/// Offsets, including `last`, that are acknowledged in the same way.
struct Run {
    std::int64_t first = 0;
    std::int64_t last = 0;
    AcknowledgeType type = AcknowledgeType::kGap;
};

/// Returns nullopt unless the acknowledgements ascend and have valid types.
std::optional<std::vector<Run>> runs_of(std::span<const Acknowledgement> all) {
    std::vector<Run> runs;
    for (const Acknowledgement& one : all) {
        const std::int64_t end = runs.empty() ? 0 : runs.back().last + 1;
        if (one.first < end || one.last < one.first || one.last == INT64_MAX) return std::nullopt;
        const bool is_uniform = one.types.size() == 1;
        if (!is_uniform && std::ssize(one.types) != one.last - one.first + 1) return std::nullopt;
        if (std::ssize(one.types) > kUnfinishedMax) return std::nullopt;
        std::int64_t offset = one.first;
        for (const std::int8_t number : one.types) {
            if (number < 0 || number > std::to_underlying(AcknowledgeType::kRenew)) {
                return std::nullopt;
            }
            const auto type = static_cast<AcknowledgeType>(number);
            if (runs.empty() || runs.back().type != type || runs.back().last + 1 != offset) {
                runs.push_back({.first = offset, .type = type});
            }
            runs.back().last = is_uniform ? one.last : offset++;
        }
        if (std::ssize(runs) > kUnfinishedMax) return std::nullopt;
    }
    return runs;
}

bool is_dead_letter(const RecordRange& range) {
    return range.state == RecordState::kRejected || range.state == RecordState::kExhausted;
}

/// Appends `range`, or extends the last range by it.
void append_merging(std::vector<RecordRange>& ranges, const RecordRange& range) {
    if (!ranges.empty() && ranges.back().last + 1 == range.first &&
        ranges.back().state == range.state &&
        ranges.back().delivery_count == range.delivery_count) {
        ranges.back().last = range.last;
        return;
    }
    ranges.push_back(range);
}

}  // namespace

SharePartition::SharePartition(const Progress& stored, const Limits& limits)
    : limits_(limits), next_offset_(stored.next_offset) {
    for (const RecordRange& range : stored.unfinished) {
        Entry& entry = entries_.emplace(range.last, Entry{.range = range}).first->second;
        unfinished_count_ += range.count();
        if (range.state == RecordState::kAcquired) release(entry);
    }
    DLOG_ASSERT(unfinished_count_ <= kUnfinishedMax, unfinished_count_);
}

/// Afterwards no entry contains both `offset` and the offset before it.
void SharePartition::split_before(std::int64_t offset) {
    const auto found = entries_.lower_bound(offset);
    if (found == entries_.end() || found->second.range.first >= offset) return;
    Entry head = found->second;
    head.range.last = offset - 1;
    found->second.range.first = offset;
    entries_.emplace_hint(found, offset - 1, std::move(head));
}

/// Calls `change` for the unfinished offsets from `first` to `last`. It returns true to finish
/// them.
template <class Change>
void SharePartition::change_each(std::int64_t first, std::int64_t last, Change change) {
    last = std::min(last, next_offset_ - 1);
    if (first > last) return;
    split_before(first);
    split_before(last + 1);
    for (auto at = entries_.lower_bound(first); at != entries_.end() && at->first <= last;) {
        if (!change(at->second)) {
            ++at;
            continue;
        }
        unfinished_count_ -= at->second.range.count();
        at = entries_.erase(at);
        ++version_;
    }
    DLOG_ASSERT(unfinished_count_ >= 0, unfinished_count_);
}

void SharePartition::discard_before(std::int64_t start) {
    change_each(0, start - 1, [](const Entry&) { return true; });
    skip(next_offset_, start - 1);
}

void SharePartition::truncate(std::int64_t end) {
    if (end >= next_offset_) return;
    change_each(end, next_offset_ - 1, [](const Entry&) { return true; });
    next_offset_ = end;
    ++version_;
}

/// Finishes offsets that have no record to deliver.
void SharePartition::skip(std::int64_t first, std::int64_t last) {
    change_each(first, last,
                [](const Entry& entry) { return entry.range.state == RecordState::kAvailable; });
    if (first > next_offset_ || last < next_offset_) return;
    next_offset_ = last + 1;
    ++version_;
}

void SharePartition::release(Entry& entry) {
    DLOG_ASSERT(entry.range.state == RecordState::kAcquired, entry.range.first);
    const bool is_exhausted = entry.range.delivery_count >= limits_.delivery_count_max;
    entry.range.state = is_exhausted ? RecordState::kExhausted : RecordState::kAvailable;
    entry.expiry = kNever;
    ++version_;
}

std::optional<std::int64_t> SharePartition::next_to_deliver() const {
    for (const auto& [last, entry] : entries_) {
        if (entry.range.state == RecordState::kAvailable) return entry.range.first;
    }
    if (unfinished_count_ >= std::min<std::int64_t>(limits_.locks_max, kUnfinishedMax)) return {};
    return next_offset_;
}

void SharePartition::lock(Entry& entry, Instant now, Demand& demand, Acquisition& into) {
    DLOG_ASSERT(entry.range.state == RecordState::kAvailable, entry.range.first);
    entry.range.state = RecordState::kAcquired;
    if (entry.range.delivery_count < INT16_MAX) ++entry.range.delivery_count;
    entry.member_id = demand.member_id;
    entry.expiry = now + limits_.lock_duration;
    demand.records_max -= entry.range.count();
    append_merging(into.ranges, entry.range);
}

/// Acquires the batch's available records. Returns false if the acquisition is complete.
bool SharePartition::redeliver(Instant now, Demand& demand, const BatchSpan& batch,
                               Acquisition& into) {
    for (auto at = entries_.lower_bound(batch.first);
         at != entries_.end() && at->second.range.first <= batch.last; ++at) {
        const RecordRange range = at->second.range;
        if (range.state != RecordState::kAvailable) continue;
        const bool is_isolated = limits_.delivery_count_max >= kIsolatingLimitMin &&
                                 range.delivery_count + 1 >= limits_.delivery_count_max;
        if (is_isolated && (demand.has_other_records || !into.ranges.empty())) return false;
        const std::int64_t first = std::max(range.first, batch.first);
        std::int64_t count = std::min(range.last, batch.last) - first + 1;
        if (is_isolated || demand.is_strict) {
            count = std::min(count, is_isolated ? 1 : demand.records_max);
        }
        split_before(first);
        split_before(first + count);
        at = entries_.find(first + count - 1);
        lock(at->second, now, demand, into);
        into.is_isolated = is_isolated;
        if (is_isolated || demand.records_max <= 0) return false;
    }
    return true;
}

/// Acquires the batch's new records. Returns false if the acquisition is complete.
bool SharePartition::deliver(Instant now, Demand& demand, const BatchSpan& batch,
                             Acquisition& into) {
    if (batch.last < next_offset_) return true;
    DLOG_ASSERT(batch.first <= next_offset_, batch.first, next_offset_);
    const std::int64_t free_locks = limits_.locks_max - unfinished_count_;
    std::int64_t count =
        std::min(batch.last - next_offset_ + 1, kUnfinishedMax - unfinished_count_);
    if (demand.is_strict) count = std::min({count, free_locks, demand.records_max});
    if (free_locks <= 0 || count <= 0) return false;
    const RecordRange range{.first = next_offset_, .last = next_offset_ + count - 1};
    next_offset_ += count;
    unfinished_count_ += count;
    lock(entries_.emplace_hint(entries_.end(), range.last, Entry{.range = range})->second, now,
         demand, into);
    return range.last == batch.last && demand.records_max > 0;
}

Acquisition SharePartition::acquire(Instant now, const Demand& demand, std::int64_t from,
                                    std::span<const BatchSpan> batches) {
    DLOG_ASSERT(demand.records_max > 0 && from <= next_offset_, demand.records_max, from);
    Acquisition acquisition;
    Demand rest = demand;
    for (const BatchSpan& batch : batches) {
        DLOG_ASSERT(batch.first <= batch.last, batch.first, batch.last);
        // Compaction leaves gaps between batches.
        skip(from, batch.has_records ? batch.first - 1 : batch.last);
        from = std::max(from, batch.last + 1);
        if (!batch.has_records) continue;
        if (!redeliver(now, rest, batch, acquisition)) break;
        if (!deliver(now, rest, batch, acquisition)) break;
    }
    return acquisition;
}

bool SharePartition::holds(std::string_view member_id, std::int64_t first,
                           std::int64_t last) const {
    for (auto at = entries_.lower_bound(first); first <= last; ++at) {
        if (at == entries_.end()) return false;
        const Entry& entry = at->second;
        const bool is_held =
            entry.range.state == RecordState::kAcquired && entry.member_id == member_id;
        if (!is_held || entry.range.first > first) return false;
        first = entry.range.last + 1;
    }
    return true;
}

ErrorCode SharePartition::acknowledge(Instant now, std::string_view member_id,
                                      std::span<const Acknowledgement> all) {
    auto runs = runs_of(all);
    if (!runs) return ErrorCode::kInvalidRequest;
    const std::int64_t start =
        entries_.empty() ? next_offset_ : entries_.begin()->second.range.first;
    for (Run& run : *runs) {
        if (run.type == AcknowledgeType::kRenew) {
            if (!limits_.allows_renewal) return ErrorCode::kInvalidRecordState;
        } else {
            run.first = std::max(run.first, start);
        }
        if (!holds(member_id, run.first, run.last)) return ErrorCode::kInvalidRecordState;
    }
    for (const Run& run : *runs) {
        change_each(run.first, run.last, [&](Entry& entry) {
            if (run.type == AcknowledgeType::kRenew) entry.expiry = now + limits_.lock_duration;
            if (run.type == AcknowledgeType::kRelease) release(entry);
            if (run.type == AcknowledgeType::kReject) {
                entry.range.state = RecordState::kRejected;
                entry.expiry = kNever;
                ++version_;
            }
            return run.type == AcknowledgeType::kAccept || run.type == AcknowledgeType::kGap;
        });
    }
    return ErrorCode::kNone;
}

void SharePartition::release_locks_of(std::string_view member_id) {
    for (auto& [last, entry] : entries_) {
        if (entry.range.state == RecordState::kAcquired && entry.member_id == member_id) {
            release(entry);
        }
    }
}

void SharePartition::expire_locks(Instant now) {
    for (auto& [last, entry] : entries_) {
        if (entry.expiry <= now) release(entry);
    }
}

Instant SharePartition::next_expiry() const {
    Instant earliest = kNever;
    for (const auto& [last, entry] : entries_) earliest = std::min(earliest, entry.expiry);
    return earliest;
}

std::vector<RecordRange> SharePartition::dead_letters() const {
    std::vector<RecordRange> ranges;
    for (const auto& [last, entry] : entries_) {
        if (is_dead_letter(entry.range)) append_merging(ranges, entry.range);
    }
    return ranges;
}

std::int64_t SharePartition::finish_dead_letters(const RecordRange& range) {
    const std::int64_t before = unfinished_count_;
    change_each(range.first, range.last,
                [](const Entry& entry) { return is_dead_letter(entry.range); });
    return before - unfinished_count_;
}

Progress SharePartition::progress() const {
    Progress progress{.next_offset = next_offset_};
    for (const auto& [last, entry] : entries_) append_merging(progress.unfinished, entry.range);
    return progress;
}

}  // namespace dlog::delivery
