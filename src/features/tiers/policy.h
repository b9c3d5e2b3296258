/// Decides which records of a tiered partition are uploaded, dropped locally, and expired.
#pragma once

#include <cstdint>
#include <span>

#include "base/ids.h"
#include "base/time.h"
#include "storage/leader_epochs.h"
#include "storage/log_config.h"
#include "storage/segment.h"
#include "tiers/segment_list.h"

namespace dlog::tiers {

/// A replica's local log at one moment.
struct LocalLog {
    const storage::LogConfig& config;
    std::span<const storage::Segment> segments;  ///< Never empty. The last one is active.
    Offset log_start;
    Offset local_start;
    Timestamp now;

    /// Returns the first segment that ends after `offset`, or the active one.
    [[nodiscard]] const storage::Segment& segment_with(Offset offset) const;
    /// Returns the end of the last segment that ends at or before `offset`, or 0.
    [[nodiscard]] Offset boundary_before(Offset offset) const;
    /// Estimates the size of [from, to), assuming that a segment's records are equally large.
    [[nodiscard]] std::uint64_t estimate_bytes(Offset from, Offset to) const;
    /// Returns the end of the segments that are past local.retention.*, or 0. A compacted log has
    /// none.
    [[nodiscard]] Offset local_retention_end() const;
    /// Returns the offset up to which remote.copy.lag.* allows uploads (KIP-1241).
    [[nodiscard]] Offset copyable_end() const;
    /// Returns how long the record at `offset`, appended at `appended`, has been waiting for its
    /// upload. A deliberate remote.copy.lag.ms does not count.
    [[nodiscard]] Duration upload_lag(Offset offset, Timestamp appended) const;
};

/// The records that may be uploaded, and the limits at which they become a remote segment.
struct Backlog {
    Offset from;
    Offset to;
    Timestamp first_appended;
    std::uint64_t segment_bytes = 0;
    Duration segment_age;
};

/// True if the backlog fills a remote segment, is old enough, or delays local retention.
[[nodiscard]] bool is_upload_due(const LocalLog& log, const Backlog& backlog);

/// True if a compacted log should replace its copy in the store: compaction has halved it, which
/// bounds the bytes that are uploaded again, or the copy is older than max.compaction.lag.ms.
[[nodiscard]] bool is_rewrite_due(const LocalLog& log, const Extent& listed, Timestamp copied);

/// Returns the leader epoch of `offset`, or kNoEpoch. Two logs with the same epoch at an offset are
/// equal up to it (Raft §5.3), also across unclean recoveries, whose terms are never reused.
[[nodiscard]] LeaderEpoch epoch_at(std::span<const storage::EpochStart> epochs, Offset offset);

/// Finds the log start offset that retention.ms and retention.bytes require.
///
/// The list counts only below the local log start, and local segments from there on. So no byte is
/// counted twice (KAFKA-20732), and entries that an unclean recovery made stale expire nothing.
/// Sizes are rounded down, so that records within the limit are never deleted.
class RetentionScan {
  public:
    /// `is_checked` means that the list is known to match the log up to the list's end. The scan
    /// keeps no reference to its arguments.
    RetentionScan(const LocalLog& log, const SegmentList& list, bool is_checked);

    /// Takes the pages or entries in order from the list's start. Returns false for the first one
    /// that has not expired as a whole. The entries of such a page may be passed next.
    [[nodiscard]] bool expire(const Extent& extent);
    /// False if no further entry can expire, so that a page need not be read.
    [[nodiscard]] bool may_expire_more() const;
    /// Returns the new log start offset, after continuing with the local segments.
    [[nodiscard]] Offset finish(const LocalLog& log) const;

  private:
    [[nodiscard]] bool is_old(Timestamp max_timestamp, Timestamp last_append) const;
    [[nodiscard]] bool is_enough(std::uint64_t remaining_bytes) const;

    std::int64_t retention_ms_;
    std::int64_t retention_bytes_;
    Timestamp now_;
    Offset start_;
    Offset remote_end_;  ///< The local log start offset.
    std::uint64_t local_bytes_ = 0;
    std::uint64_t remote_bytes_ = 0;  ///< A lower bound for the remaining remote-only records.
};

}  // namespace dlog::tiers
