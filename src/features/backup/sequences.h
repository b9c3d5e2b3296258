/// Keeps a restored sequence ahead of the restored rows.
///
/// A value is reserved before its row is written. The row can still have the earlier commit
/// timestamp, if a node with a slow clock writes it, so a cut may have the row and not the
/// reservation. A restore therefore advances a sequence past every value that it had after the cut:
///
/// 1. After a backup has read all cuts, it reads the sequence's records beyond its cut, and stores
///    their furthest value. Every row of the backup was written by then.
/// 2. A restore scans the saved records, and appends one with the furthest value from the cut on.
///    The last value would not do, because `setval` and RESTART move a sequence back.
#pragma once

#include <cstdint>
#include <optional>

#include "backup/ending.h"
#include "backup/manifest.h"
#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/error.h"
#include "transfer/topics.h"

namespace dlog::backup {

/// Finds the furthest value of a sequence from a cut on. The batches must be passed in order.
class SequenceScan {
  public:
    /// Returns nullopt unless the topic is a sequence that never repeats its values.
    [[nodiscard]] static std::optional<SequenceScan> of(const transfer::TopicDefinition& topic,
                                                        Offset cut_end);

    [[nodiscard]] static bool skip(const Contents& /*segment*/) { return false; }
    [[nodiscard]] record::Result<void> take(ByteView batches);
    /// Adds a value that the sequence had after the cut.
    void add_later(std::int64_t value);

    /// Returns nullopt if the sequence has not changed after the cut.
    [[nodiscard]] std::optional<std::int64_t> furthest() const;
    /// Appends a record with the furthest value, if there is one.
    void advance(Ending& ending, Timestamp time) const;

  private:
    SequenceScan() = default;
    /// Returns false for a value outside the sequence's bounds, which it cannot repeat.
    bool add(std::int64_t value);

    std::int64_t least_ = 0;
    std::int64_t most_ = 0;
    bool is_ascending_ = true;
    Offset cut_end_;
    std::optional<std::int64_t> furthest_;
    bool has_later_ = false;
};

}  // namespace dlog::backup
