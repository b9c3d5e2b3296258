/// The records that a transaction has written to one topic, and keeps in memory to read them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "contract/log.h"

namespace dlog::contract {

/// Counts the savepoints that a transaction has set. What it changes is marked with the count, so
/// going back to savepoint n undoes all that has n or more.
using Step = std::uint64_t;

/// Until the log gives the records their places, they follow the committed ones in the partition
/// that they name, or else in partition 0. Functions with `first` leave out the batches with a
/// lower number.
class HeldRecords {
  public:
    struct Batch {
        std::vector<NewRecord> records;
        /// Stands in for the timestamps that the log will give.
        std::int64_t time_ms = 0;
        Step step = 0;
        /// Greater than that of each earlier batch.
        std::uint64_t number = 0;
        std::size_t bytes = 0;
    };

    /// Counts the batch's `bytes`.
    void add(Batch batch);
    /// Readers see the batches that were added so far.
    void show() { shown_ = batches_.size(); }
    void roll_back_to(Step step);
    /// Leaves none. Cursors that are open keep their records.
    [[nodiscard]] std::vector<Batch> take();

    [[nodiscard]] bool is_empty() const { return batches_.empty(); }
    [[nodiscard]] bool has_shown() const { return shown_ > 0; }
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    /// The records of a partition that readers see, with offsets from `base` on. Only those within
    /// `wanted` are returned. Null if there are none.
    [[nodiscard]] RecordsPtr read(std::uint64_t first, std::int32_t partition, std::int64_t base,
                                  const OffsetRange& wanted) const;
    /// The number of records that readers see, by partition.
    [[nodiscard]] std::vector<std::int64_t> count(std::uint64_t first,
                                                  std::size_t partition_count) const;

  private:
    std::vector<std::shared_ptr<Batch>> batches_;
    std::size_t shown_ = 0;
    std::size_t bytes_ = 0;
};

}  // namespace dlog::contract
