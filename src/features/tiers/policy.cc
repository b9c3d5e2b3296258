#include "tiers/policy.h"

#include <algorithm>

#include "base/assert.h"
#include "storage/local_retention.h"

namespace dlog::tiers {

namespace {

std::uint64_t total_bytes(std::span<const storage::Segment> segments) {
    std::uint64_t bytes = 0;
    for (const storage::Segment& segment : segments) bytes += segment.size_bytes;
    return bytes;
}

std::int64_t copy_lag_ms(const storage::LogConfig& config) {
    return config.tier.copy_lag_ms == -1 ? storage::local_retention_ms(config)
                                         : config.tier.copy_lag_ms;
}

std::int64_t copy_lag_bytes(const storage::LogConfig& config) {
    return config.tier.copy_lag_bytes == -1 ? storage::local_retention_bytes(config)
                                            : config.tier.copy_lag_bytes;
}

/// Returns the end of the leading segments that are older than `ms`, or that at least `bytes`
/// follow. A negative limit does not apply.
Offset end_of_old_segments(const LocalLog& log, std::int64_t ms, std::int64_t bytes) {
    std::uint64_t newer = bytes < 0 ? 0 : total_bytes(log.segments);
    Offset end;
    for (const storage::Segment& segment : log.segments) {
        if (segment.is_empty()) break;
        if (bytes >= 0) newer -= segment.size_bytes;
        const bool is_old = ms >= 0 && log.now.ms - segment.last_append.ms > ms;
        if (!is_old && (bytes < 0 || newer < static_cast<std::uint64_t>(bytes))) break;
        end = segment.end_offset;
    }
    return end;
}

bool delays_uploads(const storage::LogConfig& config) {
    return copy_lag_ms(config) != 0 && copy_lag_bytes(config) != 0;
}

}  // namespace

const storage::Segment& LocalLog::segment_with(Offset offset) const {
    DLOG_ASSERT(!segments.empty());
    const auto found =
        std::ranges::upper_bound(segments, offset, {}, &storage::Segment::end_offset);
    return found == segments.end() ? segments.back() : *found;
}

Offset LocalLog::boundary_before(Offset offset) const {
    const auto after =
        std::ranges::upper_bound(segments, offset, {}, &storage::Segment::end_offset);
    return after == segments.begin() ? Offset{} : std::prev(after)->end_offset;
}

std::uint64_t LocalLog::estimate_bytes(Offset from, Offset to) const {
    double bytes = 0;
    for (auto at = std::ranges::upper_bound(segments, from, {}, &storage::Segment::end_offset);
         at != segments.end() && at->base_offset < to; ++at) {
        const std::int64_t count =
            std::min(to, at->end_offset).value - std::max(from, at->base_offset).value;
        if (count <= 0) continue;
        bytes += static_cast<double>(at->size_bytes) * static_cast<double>(count) /
                 static_cast<double>(at->end_offset.since(at->base_offset));
    }
    return static_cast<std::uint64_t>(bytes);
}

Offset LocalLog::local_retention_end() const {
    if (config.compacts || config.tier.is_copy_disabled) return {};
    return end_of_old_segments(*this, storage::local_retention_ms(config),
                               storage::local_retention_bytes(config));
}

Offset LocalLog::copyable_end() const {
    if (config.tier.is_copy_disabled) return {};
    if (!delays_uploads(config)) return segments.back().end_offset;
    return end_of_old_segments(*this, copy_lag_ms(config), copy_lag_bytes(config));
}

Duration LocalLog::upload_lag(Offset offset, Timestamp appended) const {
    if (offset >= copyable_end()) return {};
    std::int64_t age_ms = now.ms - appended.ms;
    if (delays_uploads(config)) {
        // A segment is eligible only as a whole. When it passed the size limit is not recorded.
        age_ms = now.ms - segment_with(offset).last_append.ms;
        age_ms = std::max<std::int64_t>(age_ms, 0) - std::max<std::int64_t>(copy_lag_ms(config), 0);
    }
    return milliseconds(std::max<std::int64_t>(age_ms, 0));
}

bool is_upload_due(const LocalLog& log, const Backlog& backlog) {
    if (backlog.from >= backlog.to) return false;
    const std::int64_t age_ms = log.now.ms - backlog.first_appended.ms;
    const std::uint64_t size_bytes = log.estimate_bytes(backlog.from, backlog.to);
    if (age_ms >= backlog.segment_age.ms() || size_bytes >= backlog.segment_bytes) return true;
    // A topic's own settings must not cause an upload, and its billed requests, for every record.
    constexpr int kEarlyDivisor = 64;
    if (age_ms < backlog.segment_age.ms() / kEarlyDivisor &&
        size_bytes < backlog.segment_bytes / kEarlyDivisor)
        return false;
    // The active segment does not count, or else a slow producer would cause many tiny objects.
    const Offset wanted = std::min(log.local_retention_end(), log.segments.back().base_offset);
    return log.boundary_before(std::min(wanted, backlog.to)) > backlog.from;
}

bool is_rewrite_due(const LocalLog& log, const Extent& listed, Timestamp copied) {
    const std::uint64_t local = log.estimate_bytes(listed.start, listed.end);
    if (local >= listed.log_bytes) return false;
    return local <= listed.log_bytes / 2 ||
           log.now.ms - copied.ms > log.config.max_compaction_lag_ms;
}

LeaderEpoch epoch_at(std::span<const storage::EpochStart> epochs, Offset offset) {
    const auto after =
        std::ranges::upper_bound(epochs, offset, {}, &storage::EpochStart::start_offset);
    return after == epochs.begin() ? kNoEpoch : std::prev(after)->epoch;
}

RetentionScan::RetentionScan(const LocalLog& log, const SegmentList& list, bool is_checked)
    : retention_ms_(log.config.deletes_old ? log.config.retention_ms : -1),
      retention_bytes_(log.config.deletes_old ? log.config.retention_bytes : -1),
      now_(log.now),
      start_(log.log_start),
      remote_end_(log.local_start) {
    for (const storage::Segment& segment : log.segments) {
        if (segment.base_offset >= log.local_start) local_bytes_ += segment.size_bytes;
    }
    const auto count = [&](const Extent& extent) {
        if (extent.end <= log.local_start) remote_bytes_ += extent.log_bytes;
    };
    for (const ListPage& page : list.pages) count(page.extent);
    for (const RemoteSegment& segment : list.recent) count(extent_of(segment));
    if (!is_checked) return;
    // The sum above omits a page that is partly local. This second bound omits at most one segment.
    std::uint64_t listed = list.total().log_bytes;
    for (const storage::Segment& segment : log.segments) {
        if (segment.base_offset < list.end) listed -= std::min(listed, segment.size_bytes);
    }
    remote_bytes_ = std::max(remote_bytes_, listed);
}

bool RetentionScan::is_old(Timestamp max_timestamp, Timestamp last_append) const {
    const Timestamp newest = max_timestamp.ms >= 0 ? max_timestamp : last_append;
    return retention_ms_ >= 0 && now_.ms - newest.ms > retention_ms_;
}

bool RetentionScan::is_enough(std::uint64_t remaining_bytes) const {
    return retention_bytes_ >= 0 && remaining_bytes >= static_cast<std::uint64_t>(retention_bytes_);
}

bool RetentionScan::expire(const Extent& extent) {
    if (start_ >= remote_end_) return false;
    const std::uint64_t remaining = remote_bytes_ - std::min(remote_bytes_, extent.log_bytes);
    // Some entries of a page may have no timestamps, and then expire by their append time.
    const bool has_aged = is_old(extent.max_timestamp, extent.last_append) &&
                          (extent.segment_count == 1 || is_old(kNoTimestamp, extent.last_append));
    if (extent.end > start_ && !has_aged && !is_enough(remaining + local_bytes_)) return false;
    remote_bytes_ = remaining;
    start_ = std::max(start_, std::min(extent.end, remote_end_));
    return true;
}

bool RetentionScan::may_expire_more() const {
    return start_ < remote_end_ && (retention_ms_ >= 0 || is_enough(remote_bytes_ + local_bytes_));
}

Offset RetentionScan::finish(const LocalLog& log) const {
    Offset start = std::max(start_, log.log_start);
    if (start < log.local_start) return start;
    std::uint64_t remaining = total_bytes(log.segments);
    for (const storage::Segment& segment : log.segments) {
        if (segment.is_empty()) break;
        remaining -= segment.size_bytes;
        if (segment.end_offset <= start) continue;
        if (!is_old(segment.max_timestamp, segment.last_append) && !is_enough(remaining)) break;
        start = segment.end_offset;
    }
    return start;
}

}  // namespace dlog::tiers
