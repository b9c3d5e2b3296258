/// Buffers the records that a transaction writes to one topic, so that it can read its own writes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "contract/log.h"

namespace dlog::contract {

/// The number of savepoints that a transaction has set. Each change is tagged with it, so rolling
/// back to savepoint n undoes all changes tagged n or higher.
using Step = std::uint64_t;

/// Until the log assigns offsets, buffered records appear after the committed ones in their
/// specified partition, or else in partition 0. A `first` parameter skips batches with a lower
/// number.
class BufferedRecords {
  public:
    struct Batch {
        std::vector<NewRecord> records;
        /// A provisional timestamp, used until the log assigns one.
        std::int64_t time_ms = 0;
        Step step = 0;
        /// Strictly increases from batch to batch.
        std::uint64_t number = 0;
        std::size_t bytes = 0;
    };

    /// Appends the batch and computes its `bytes`.
    void add(Batch batch);
    /// Makes all batches added so far visible to readers.
    void show() { shown_ = batches_.size(); }
    void roll_back_to(Step step);
    /// Removes and returns all batches. Open cursors keep their records.
    [[nodiscard]] std::vector<Batch> take();

    /// Returns copies of the records, with their provisional timestamps.
    [[nodiscard]] std::vector<NewRecord> copy(std::uint64_t first) const;

    [[nodiscard]] bool is_empty() const { return batches_.empty(); }
    [[nodiscard]] bool has_shown() const { return shown_ > 0; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    /// Returns a partition's visible records within `wanted`, with offsets starting at `base`.
    /// Returns null if there are none.
    [[nodiscard]] RecordsPtr read(std::uint64_t first, std::int32_t partition, std::int64_t base,
                                  const OffsetRange& wanted) const;
    /// Returns the number of visible records in each partition.
    [[nodiscard]] std::vector<std::int64_t> count(std::uint64_t first,
                                                  std::size_t partition_count) const;

  private:
    std::vector<std::shared_ptr<Batch>> batches_;
    std::size_t shown_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace dlog::contract
