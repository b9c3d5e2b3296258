/// Reconstructs the state of a log at an earlier offset, for Raft's truncation of uncommitted
/// records.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "storage/checkpoint.h"
#include "storage/index.h"
#include "storage/log_config.h"
#include "storage/producers.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"

namespace dlog::storage {

/// The state of the log end after a truncation.
struct Truncation {
    Segment active;  ///< the truncated segment, which becomes the last one
    Timestamp active_first_timestamp = kNoTimestamp;
    /// The index of `active`, from its start or from where the scan began.
    SegmentIndex index{Offset{0}};
    ProducerMap producers;
    [[nodiscard]] Offset end() const { return active.end_offset; }
};

/// Computes a Truncation by replaying the log up to the offset: from the checkpoint, or from the
/// first segment if the checkpoint is later. Usage: while (need()) read and feed; then `finish`,
/// unless `corruption` is set.
class TruncationScan {
  public:
    /// `segments` are the log's. They must start at or before `end` and be written up to it.
    /// `checkpoint` is an earlier state of this log, or null. If it cannot be used, producers known
    /// only to it are lost.
    TruncationScan(std::span<const Segment> segments, const LogImage* checkpoint, Offset end,
                   const LogConfig& config, Timestamp now);

    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// Supplies the requested bytes. Fewer bytes mean end of file.
    void feed(ByteView bytes);
    /// Reports that the requested file is missing or unreadable.
    void feed_unreadable(CorruptionReason reason);
    /// Set if corruption prevents finding the position of `end`.
    [[nodiscard]] const std::optional<Corruption>& corruption() const { return corruption_; }
    /// Returns the state at `end`, or at the start of the batch that contains it.
    [[nodiscard]] Truncation finish();

  private:
    void scan_segment();
    void next_segment();
    void drain();
    void apply(const SegmentScanner::Batch& batch);
    [[nodiscard]] bool is_last() const { return at_ + 1 == segments_.size(); }

    std::vector<Segment> segments_;  ///< from the first scanned segment to the truncated one
    Offset end_;
    std::int64_t index_interval_bytes_;
    Timestamp now_;
    std::size_t at_ = 0;
    std::optional<SegmentScanner> scanner_;  ///< unset when the scan is complete
    std::optional<Corruption> corruption_;
    ProducerTable producers_;
    Offset missed_to_{0};  ///< The end offset of the last unreadable range.
    Truncation cut_;
};

}  // namespace dlog::storage
