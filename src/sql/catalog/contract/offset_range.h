/// Offset ranges, which identify the records that the engine reads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <vector>

#include "contract/read_mark.h"

namespace dlog::contract {

/// The producer id of a record that is not part of a Kafka transaction.
constexpr std::int64_t kNoTransaction = -1;

/// A transaction that a snapshot does not see. It hides its producer's records from `first` on.
struct ExcludedTransaction {
    std::int64_t first = 0;
    std::int64_t producer = 0;

    auto operator<=>(const ExcludedTransaction&) const = default;
};

/// A cut's excluded transactions, sorted by offset and indexed by producer. There can be thousands.
class ExcludedTransactions {
  public:
    ExcludedTransactions() = default;
    explicit ExcludedTransactions(std::vector<ExcludedTransaction> all);
    ExcludedTransactions(std::initializer_list<ExcludedTransaction> all)
        : ExcludedTransactions(std::vector(all)) {}

    [[nodiscard]] auto begin() const { return by_offset_.begin(); }
    [[nodiscard]] auto end() const { return by_offset_.end(); }
    [[nodiscard]] bool empty() const { return by_offset_.empty(); }
    [[nodiscard]] std::size_t size() const { return by_offset_.size(); }
    [[nodiscard]] const ExcludedTransaction& front() const { return by_offset_.front(); }
    /// Returns the first offset of the producer's earliest transaction, in logarithmic time.
    [[nodiscard]] std::optional<std::int64_t> first_of(std::int64_t producer) const;
    /// Returns those that begin before `offset`.
    [[nodiscard]] ExcludedTransactions before(std::int64_t offset) const;

    bool operator==(const ExcludedTransactions&) const = default;

  private:
    std::vector<ExcludedTransaction> by_offset_;
    std::vector<ExcludedTransaction> by_producer_;
};

/// The records of one partition in [`first`, `end`), except those of aborted and excluded
/// transactions. A snapshot's range of a partition is its *cut*.
struct OffsetRange {
    std::int64_t first = 0;
    std::int64_t end = 0;
    /// The number of records, if the log knows it. Lets the engine count rows without reading.
    std::optional<std::int64_t> record_count = {};
    /// The leader epoch of the last record.
    std::int32_t epoch = kNoEpoch;
    /// Another node leads the partition.
    bool is_remote = false;
    /// All are before `end`. They may commit later, below `end` of a later cut.
    ExcludedTransactions excluded = {};
    /// Compaction may have removed records that records before this offset supersede. A read of a
    /// keyed table from the log is therefore exact only if `stable_end()` is at least this.
    std::int64_t compacted_end = 0;
    /// False if commit timestamps do not describe the partition's history at this cut: its records
    /// were copied from another log.
    bool has_commit_times = true;

    /// Every later cut has the same records before this offset, except for deleted ones.
    [[nodiscard]] std::int64_t stable_end() const;
    /// Returns the subrange up to `stable_end()`. A reader that keeps only an offset reads this.
    [[nodiscard]] OffsetRange stable() const;
    /// Whether a committed record with this offset and producer is before `end` and not excluded.
    [[nodiscard]] bool shows(std::int64_t offset, std::int64_t producer) const;
    /// Returns the offset from which the range shows no record of the producer.
    [[nodiscard]] std::int64_t shown_end(std::int64_t producer) const;
    /// Whether this cut shows every record from `first` on that `other` shows. This is true of
    /// successive snapshots, unless the log has lost its end.
    [[nodiscard]] bool includes(const OffsetRange& other) const;
    /// The position of a reader that has consumed the range up to `stable_end()`.
    [[nodiscard]] ReadMark mark() const { return {.end = stable_end(), .epoch = epoch}; }
    /// Whether every offset is known to hold a record, with no gaps from compaction or
    /// transactions.
    [[nodiscard]] bool is_dense() const { return record_count == end - first; }
    /// Returns the subrange [`from`, `to`).
    [[nodiscard]] OffsetRange part(std::int64_t from, std::int64_t to) const;
};

/// Returns the stable end of each range.
[[nodiscard]] std::vector<std::int64_t> stable_ends(std::span<const OffsetRange> ranges);
/// Whether no record has become visible between two cuts of a topic. Equal ends are not enough,
/// because an excluded transaction may have committed.
[[nodiscard]] bool are_same_cuts(std::span<const OffsetRange> one,
                                 std::span<const OffsetRange> other);
/// Returns the saturating sum of the end offsets, which grows with each record in any partition.
[[nodiscard]] std::int64_t sum_of_ends(std::span<const OffsetRange> ranges);

}  // namespace dlog::contract
