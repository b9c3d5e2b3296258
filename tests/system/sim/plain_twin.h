/// A plain twin of a tiered partition: an in-memory copy of its committed batches, taken from the
/// tail of the log. It answers reads and lookups by linear search, and each replica must agree:
/// - A read returns the twin's batches without a gap, and every aborted transaction among them.
/// - No offset from the log start offset on is out of range.
/// - Lookups by timestamp, leader epochs and record counts are the twin's.
/// - A cut at a past timestamp ends where it did when that timestamp was current.
/// - The log start offset never passes what DeleteRecords and total retention allow.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/hybrid_time.h"
#include "base/random.h"
#include "history.h"
#include "partition/partition.h"
#include "port/clock.h"
#include "port/task.h"
#include "record/batch.h"

namespace dlog::simtest {

/// It outlives the nodes. Its coroutines run on the core of their partition.
class PlainTwin {
  public:
    PlainTwin(History& history, std::string name) : history_(history), name_(std::move(name)) {}

    /// Copies the committed batches that the twin does not have yet.
    port::Task<void> follow(partition::PartitionPtr partition);
    /// Appends those of the batches that continue the twin.
    void append(ByteView batches);
    /// Lets the twin continue at `start`, if its end is before that.
    void skip_to(Offset start);
    [[nodiscard]] Offset end() const { return end_; }

    port::Task<void> check_read(partition::PartitionPtr partition, Random* random);
    /// Checks one lookup of a random kind.
    port::Task<void> check_lookup(partition::PartitionPtr partition, port::Clock* clock,
                                  Random* random);
    /// `now` is not earlier than the wall clock of any node.
    void check_start(const partition::Partition& partition, Offset deleted_to, Timestamp now);

    /// The successful checks below the local log start offset.
    struct RemoteChecks {
        std::uint64_t reads = 0;
        std::uint64_t timestamps = 0;
        std::uint64_t cuts = 0;
    };
    RemoteChecks remote_checks;

  private:
    struct Batch {
        record::BatchHeader header;
        std::uint64_t position = 0;  ///< The size of all earlier batches.
        bool is_aborted = false;
    };
    struct Aborted {
        ProducerId producer;
        Offset first;
        Offset marker;
    };

    /// Returns the index of the first batch that ends after `offset`.
    [[nodiscard]] std::size_t index_of(Offset offset) const;
    /// Returns an offset that both the twin and the replica have, if there is one.
    [[nodiscard]] std::optional<Offset> any_offset(const partition::Partition& partition,
                                                   Random& random) const;
    void end_transaction(const record::BatchHeader& marker, bool is_commit);
    /// Returns the end of the batches that were compared.
    Offset compare_batches(Offset from, ByteView batches);
    port::Task<void> check_aborted(partition::PartitionPtr partition, Offset from, Random* random);
    port::Task<void> check_timestamp(partition::PartitionPtr partition, Timestamp time);
    port::Task<void> check_max_timestamp(partition::PartitionPtr partition);
    void check_epoch(const partition::Partition& partition, Offset offset);
    void check_count(const partition::Partition& partition, Offset offset);
    port::Task<void> note_cut(partition::PartitionPtr partition, Instant deadline);
    port::Task<void> check_cut(partition::PartitionPtr partition, Random* random);
    void complain(Offset offset, const std::string& what);

    History& history_;
    const std::string name_;
    std::vector<Batch> batches_;  ///< They are contiguous, and end at `end_`.
    Offset end_;
    std::uint64_t size_bytes_ = 0;
    std::map<ProducerId, Offset> open_;
    std::vector<Aborted> aborted_;
    std::vector<std::pair<HybridTime, Offset>> cuts_;
    Offset checked_start_;
};

}  // namespace dlog::simtest
