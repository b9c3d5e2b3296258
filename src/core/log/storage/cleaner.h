/// Log compaction, as in Kafka's log cleaner. The state machines here do no I/O: LogCleaner
/// (partition/log_cleaner.h) drives them. One round:
///
/// 1. `find_cleanable` selects sealed segments, up to the first dirty one that is younger than
///    min.compaction.lag.ms. Offsets from the previous round's end on are dirty.
/// 2. DirtyScan maps each dirty key to its latest offset (or its winner under a ranked strategy),
///    skipping aborted records. If the OffsetMap fills up, the round ends at that offset.
/// 3. `group_size` groups adjacent segments, from the first on, up to segment.bytes.
/// 4. GroupCleaner rewrites each group as one segment without superseded, aborted or keyless
///    records. Empty batches cover the offsets of dropped batches.
/// 5. Tombstones, and end markers with no batch left, get a delete horizon. A later round drops
///    them after delete.retention.ms (KIP-534) if every replica has them.
/// 6. The driver swaps in each changed segment (partition/partition_swap.cc), and finally advances
///    `cleaned_to`.
///
/// Invariants:
/// - Only synced, committed records below the last stable offset are compacted.
/// - Records keep their offsets. A new segment covers exactly the offsets of its group, and its
///   batches are contiguous.
/// - Each key keeps its latest record or winner, unless that is an expired tombstone.
/// - Each producer keeps its latest batch headers and its last end marker.
/// - Corruption aborts the round and leaves the group unchanged.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/time.h"
#include "record/reader.h"
#include "storage/batches.h"
#include "storage/index.h"
#include "storage/offset_map.h"
#include "storage/producers.h"
#include "storage/segment.h"
#include "storage/segment_scanner.h"
#include "storage/transaction_cleaning.h"

namespace dlog::storage {

/// Returns the prefix of `segments` that ends at or before `end`.
[[nodiscard]] std::span<const Segment> segments_before(std::span<const Segment> segments,
                                                       Offset end);

/// The part of a log that can be compacted: its first `segment_count` segments. Offsets before
/// `dirty_from` were compacted in earlier rounds.
struct Cleanable {
    std::size_t segment_count = 0;
    Offset dirty_from;
    Offset dirty_to;
    std::uint64_t clean_bytes = 0;
    std::uint64_t dirty_bytes = 0;
    [[nodiscard]] bool is_empty() const { return dirty_bytes == 0; }
    /// Returns the fraction of the cleanable bytes that has not been compacted yet.
    [[nodiscard]] double dirty_ratio() const;
};
/// `sealed` must be in offset order. Stops at the first dirty segment with records younger than
/// `min_lag_ms`.
[[nodiscard]] Cleanable find_cleanable(std::span<const Segment> sealed, Offset cleaned_to,
                                       Timestamp now, std::int64_t min_lag_ms);

/// Returns how many leading `segments` to merge, at least one. They must be contiguous, fit in
/// `bytes_max` together and fit in one index.
[[nodiscard]] std::size_t group_size(std::span<const Segment> segments, std::int64_t bytes_max);

/// Iterates over the batches of a sealed segment and verifies each. Stops at corruption.
class SegmentStream {
  public:
    explicit SegmentStream(const Segment& segment);

    /// Returns nullopt at the end or after corruption.
    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// Supplies the requested bytes. They must stay valid until next() returns nullopt.
    void feed(ByteView bytes);
    [[nodiscard]] std::optional<BatchWalker::Item> next();
    [[nodiscard]] const std::optional<Corruption>& corruption() const { return corruption_; }
    /// Reports a batch whose CRC is valid but whose records cannot be decoded.
    void note_corruption(const record::BatchHeader& header, CorruptionReason reason);

  private:
    void stop_at(CorruptionReason reason);

    Segment segment_;
    std::uint64_t position_ = 0;  ///< all earlier bytes have been processed
    Offset expected_;
    std::size_t want_;
    bool is_short_ = false;
    std::optional<BatchWalker> walker_;
    std::optional<Corruption> corruption_;
};

/// Iterates over the records of a batch with their key hashes. It decodes in blocks, so that the
/// OffsetMap slots of a whole block are prefetched together. Callers that use the map's offset
/// bitmap can skip hashing (`has_keys`). Views are valid as long as a BatchReader's.
class KeyedRecords {
  public:
    struct Item {
        record::Record record;
        KeyHash key;  ///< set if the record has a key or a row, and `has_keys` is true
    };

    KeyedRecords(ByteView batch, const OffsetMap& map, record::ReaderScratch& scratch,
                 bool has_keys = true);
    /// Returns the next record, or nullptr at the end or on a decoding error.
    [[nodiscard]] const Item* next();
    [[nodiscard]] bool is_corrupt() const { return is_corrupt_; }

  private:
    void fill();

    static constexpr std::size_t kBlock = 32;
    const OffsetMap& map_;
    const bool has_keys_;
    std::optional<record::BatchReader> reader_;
    std::array<Item, kBlock> items_;
    std::size_t at_ = 0;
    std::size_t count_ = 0;
    bool is_corrupt_ = false;
};

/// Fills an OffsetMap with the keys of the offsets from `from` on. Usage: while (need()) { feed;
/// while (step()) ... }.
class DirtyScan {
  public:
    /// `segments` must be contiguous and have no records of open transactions. `map` must outlive
    /// the scan.
    DirtyScan(std::vector<Segment> segments, Offset from,
              std::shared_ptr<const AbortedRecords> aborted, OffsetMap& map);

    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// Supplies the requested bytes. They must stay valid until step() returns false.
    void feed(ByteView bytes) { stream_.feed(bytes); }
    /// Processes the next supplied batch. Returns false if there is none.
    [[nodiscard]] bool step();
    [[nodiscard]] const std::optional<Corruption>& corruption() const {
        return stream_.corruption();
    }
    /// The map covers all records before this offset: the end of the scan, or where the map filled
    /// up.
    [[nodiscard]] Offset end() const { return end_; }
    [[nodiscard]] const std::shared_ptr<const AbortedRecords>& aborted() const { return aborted_; }

  private:
    void next_segment();
    /// False when the map is full.
    [[nodiscard]] bool add(const BatchWalker::Item& batch);

    std::vector<Segment> segments_;
    std::size_t at_ = 0;
    Offset from_;
    std::shared_ptr<const AbortedRecords> aborted_;
    OffsetMap& map_;
    SegmentStream stream_;
    Offset end_;
    bool is_done_ = false;
    record::ReaderScratch scratch_;
};

/// The batches of a producer that compaction must keep. A replica must be able to recover the
/// producer's epoch and detect duplicates from the log alone.
struct ProducerTail {
    /// Last offset of the oldest batch kept to detect duplicates.
    Offset batches = Offset(INT64_MAX);
    Offset marker = kNoOffset;  ///< offset of the last end marker
};
using ProducerTails = std::unordered_map<ProducerId, ProducerTail, IdHash>;

struct CleaningRules {
    Offset map_end;  ///< The offset map covers all records before this offset.
    Timestamp now;   ///< Delete horizons up to this time have passed. It must not be too late.
    /// New delete horizons are `delete_retention_ms` after this time. It must not be too early.
    Timestamp retained_from;
    std::int64_t delete_retention_ms = 0;  ///< delete.retention.ms
    /// Tombstones and end markers in batches that end after this offset never expire.
    Offset deletions_end = Offset(INT64_MAX);
    std::int64_t index_interval_bytes = 0;
    /// The latest batches of each producer are kept, at least as headers. Never null.
    std::shared_ptr<const ProducerTails> producer_tails;
    std::shared_ptr<const AbortedRecords> aborted;  ///< Never null.
    /// The transactions whose batches this round has seen without an end marker yet. Never null.
    std::shared_ptr<BegunTransactions> begun;
};

[[nodiscard]] std::shared_ptr<const ProducerTails> producer_tails(const ProducerMap& producers);

/// Rewrites adjacent segments as one. Records keep their offsets, and batches keep their offset
/// range, producer, epoch and codec. An empty batch covers the offsets of dropped batches, so that
/// the segment stays contiguous. Aborted records are dropped. An end marker is dropped
/// delete.retention.ms after the last batch of its transaction. Usage: while (need()) { feed; while
/// (step()) ...; write take_output }.
class GroupCleaner {
  public:
    /// `map` must outlive the cleaner. The groups of a round share it and must run in log order.
    GroupCleaner(std::vector<Segment> group, CleaningRules rules, OffsetMap& map);

    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// Supplies the requested bytes. They must stay valid until step() returns false.
    void feed(ByteView bytes) { stream_.feed(bytes); }
    /// Rewrites the next supplied batch. Returns false if there is none.
    [[nodiscard]] bool step();
    /// Returns the next bytes to append to the new file.
    [[nodiscard]] std::vector<std::uint8_t> take_output() { return std::exchange(output_, {}); }
    /// If set, the output must be discarded and the group left unchanged.
    [[nodiscard]] const std::optional<Corruption>& corruption() const {
        return stream_.corruption();
    }

    // The results below are valid after the last step.

    /// False if the group is a single segment and the output is identical to it.
    [[nodiscard]] bool has_changed() const { return has_changed_; }
    /// The offset after the last expired tombstone or end marker that was removed, or 0.
    [[nodiscard]] Offset purged_end() const { return purged_end_; }
    [[nodiscard]] const Segment& segment() const { return cleaned_; }
    [[nodiscard]] SegmentIndex take_index() { return std::move(index_); }
    [[nodiscard]] std::uint64_t removed_records() const { return removed_records_; }
    /// Markers of aborted transactions that have no record left in the log, ascending.
    [[nodiscard]] std::span<const Offset> emptied_markers() const { return emptied_markers_; }

  private:
    void clean(const BatchWalker::Item& batch);
    void clean_marker(const BatchWalker::Item& batch);
    void clean_records(const BatchWalker::Item& batch);
    [[nodiscard]] bool is_due(const record::BatchHeader& header) const;
    [[nodiscard]] Timestamp new_horizon() const;
    [[nodiscard]] bool is_kept(const KeyedRecords::Item& item, bool has_bits,
                               bool keeps_tombstones);
    void keep(const record::BatchHeader& header, ByteView bytes);
    void drop(const record::BatchHeader& header);
    void fill_gap(Offset to);
    void put(const record::BatchHeader& header, ByteView bytes);

    std::vector<Segment> group_;
    CleaningRules rules_;
    OffsetMap& map_;
    std::size_t at_ = 0;
    SegmentStream stream_;
    record::ReaderScratch scratch_;
    std::vector<record::Record> kept_;
    std::vector<std::uint8_t> output_;
    Segment cleaned_;
    SegmentIndex index_;
    /// The start offset and leader epoch of the dropped range that an empty batch must still cover.
    std::optional<Offset> gap_from_;
    LeaderEpoch gap_epoch_;
    bool has_changed_ = false;
    Offset purged_end_;
    std::uint64_t removed_records_ = 0;
    std::vector<Offset> emptied_markers_;
};

}  // namespace dlog::storage
