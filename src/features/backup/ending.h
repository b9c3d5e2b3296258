/// Decides how a restored partition ends at a cut (docs/decisions/0042-copies-at-a-snapshot.md).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "backup/manifest.h"
#include "base/buffer.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/end_marker.h"
#include "record/error.h"

namespace dlog::backup {

/// Describes where a restore cuts off a partition, and the batches that it appends there.
struct Ending {
    /// The saved batches before this offset are restored unchanged.
    Offset whole_end;
    /// Appended after `whole_end`: the prefix of a batch that spans the cutoff, a marker for each
    /// transaction that is open there, and the value of a sequence (sequences.h).
    std::vector<Buffer> tail = {};
    Offset end;
    /// The last restored batch, if there is one.
    std::optional<BatchMark> last = {};
    /// True if record timestamps have decided the cutoff, because there are no commit timestamps.
    bool is_by_record_time = false;
    /// True if a transaction with records before such a cutoff committed after it. It may have
    /// further records after the cutoff of any partition.
    bool may_divide_transaction = false;
    /// Set if the first batch after a cut was written by its time, but stamped much later.
    std::optional<Timestamp> late_commit = {};

    /// Appends a batch of one record to `tail`.
    void append(Buffer batch);
    void append_marker(const record::EndMarker& marker, Timestamp time);
};

/// Returns the ending of a partition that is restored in full. Promotion aborts its open
/// transactions.
[[nodiscard]] Ending whole_ending(const SavedPartition& saved);

/// Returns true if compaction has removed records that were visible at the cut.
[[nodiscard]] bool may_lack_versions(const SavedPartition& saved, const Cut& cut);

/// Ends each transaction that is open at a cut: it aborts the excluded ones, and commits the
/// others, whose own markers are after the cut. The segments must be passed in order.
class EndingBuilder {
  public:
    /// `next_time` is the commit timestamp of the first batch after the cut, if it is known.
    EndingBuilder(const SavedPartition& saved, Cut cut, HybridTime next_time = {});

    /// Returns false if the segment's batches must be passed to `take`.
    [[nodiscard]] bool skip(const Contents& segment);
    /// Processes complete, validated batches.
    [[nodiscard]] record::Result<void> take(ByteView batches);
    /// The result depends only on the backup and the cut, so an interrupted restore can resume.
    [[nodiscard]] Ending finish();

  private:
    void check_next(Timestamp written_at);

    const Offset start_;
    const Cut cut_;
    const HybridTime next_time_;
    Ending ending_;
    std::map<ProducerId, ProducerEpoch> open_;
};

}  // namespace dlog::backup
