/// Compaction as Kafka has it (log.cleaner): what of a log may be cleaned, which offset of each key
/// is the latest, and a group of segments rewritten without what is out of date.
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
#include "storage/scanner.h"
#include "storage/segment.h"
#include "storage/transaction_cleaning.h"

namespace dlog::storage {

/// Returns those of the first `segments` that end at or before `end`.
[[nodiscard]] std::span<const Segment> segments_before(std::span<const Segment> segments,
                                                       Offset end);

/// The part of a log that may be cleaned: its first `segment_count` segments. The offsets before
/// `dirty_from` were cleaned before.
struct Cleanable {
    std::size_t segment_count = 0;
    Offset dirty_from;
    Offset dirty_to;
    std::uint64_t clean_bytes = 0;
    std::uint64_t dirty_bytes = 0;
    [[nodiscard]] bool is_empty() const { return dirty_bytes == 0; }
    /// The share of the cleanable bytes that was not cleaned yet.
    [[nodiscard]] double dirty_ratio() const;
};
/// `sealed` are segments in order; those that have records younger than `min_lag_ms` at `now`, and
/// all behind the first such one, are left alone.
[[nodiscard]] Cleanable find_cleanable(std::span<const Segment> sealed, Offset cleaned_to,
                                       Timestamp now, std::int64_t min_lag_ms);

/// How many of `segments`, from the first on, become one segment: neighbours that together stay
/// within `bytes_max` and can be indexed as one. At least one.
[[nodiscard]] std::size_t group_size(std::span<const Segment> segments, std::int64_t bytes_max);

/// The batches of one sealed segment, each checked. Stops at damage.
class SegmentStream {
  public:
    explicit SegmentStream(const Segment& segment);

    /// Returns nothing at the end, or after damage.
    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// The bytes asked for, which live until next() has returned nothing.
    void feed(ByteView bytes);
    [[nodiscard]] std::optional<BatchWalker::Item> next();
    [[nodiscard]] const std::optional<Damage>& damage() const { return damage_; }
    /// Notes a batch whose records cannot be read, though its CRC is right.
    void note_damage(const record::BatchHeader& header, DamageReason reason);

  private:
    void stop_at(DamageReason reason);

    Segment segment_;
    std::uint64_t position_ = 0;  ///< up to here all is done
    Offset expected_;
    std::size_t want_;
    bool is_short_ = false;
    std::optional<BatchWalker> walker_;
    std::optional<Damage> damage_;
};

/// The records of one batch in blocks, with what an OffsetMap knows their keys by: while a block is
/// gone through, the slots of all its keys are on their way from memory. Where the map has bits for
/// the offsets, who asks for those leaves out the keys. Views live as those of a BatchReader do.
class KeyedRecords {
  public:
    struct Item {
        record::Record record;
        KeyHash key;  ///< of a record that has one, with `has_keys`
    };

    KeyedRecords(ByteView batch, const OffsetMap& map, record::ReaderScratch& scratch,
                 bool has_keys = true);
    /// The next record, nullptr after the last, or where the batch cannot be read.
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
    /// `segments` continue each other and have no record of an open transaction; `map` outlives
    /// this.
    DirtyScan(std::vector<Segment> segments, Offset from,
              std::shared_ptr<const AbortedRecords> aborted, OffsetMap& map);

    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// The bytes asked for, which live until step() has returned false.
    void feed(ByteView bytes) { stream_.feed(bytes); }
    /// Takes the next batch of what was fed; false when there is none.
    [[nodiscard]] bool step();
    [[nodiscard]] const std::optional<Damage>& damage() const { return stream_.damage(); }
    /// The map knows every record before this offset: the end, or where the map was full.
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

/// The records of a producer that must stay in the log: from the log alone a replica must know the
/// producer's epoch, and its latest batches again when they are sent once more.
struct ProducerTail {
    Offset batches = Offset(INT64_MAX);  ///< where the first one ends (ProducerState::batches)
    Offset marker = kNoOffset;           ///< its last end marker
};
using ProducerTails = std::unordered_map<ProducerId, ProducerTail, IdHash>;

struct CleaningRules {
    Offset map_end;  ///< The map knows every record before this one.
    Timestamp now;
    std::int64_t delete_retention_ms = 0;  ///< delete.retention.ms
    /// Deletions and end markers in batches that end behind it stay however old they are.
    Offset deletions_end = Offset(INT64_MAX);
    std::int64_t index_interval_bytes = 0;
    /// The latest batches of each producer stay, if only as headers. Never null.
    std::shared_ptr<const ProducerTails> producer_tails;
    std::shared_ptr<const AbortedRecords> aborted;  ///< Never null.
    /// The transactions that this round has begun; never null.
    std::shared_ptr<BegunTransactions> begun;
};

[[nodiscard]] std::shared_ptr<const ProducerTails> producer_tails(const ProducerMap& producers);

/// Rewrites neighbouring segments as one. Records keep their offsets, batches their first and last
/// offset, their producer, epoch and codec; where batches go, an empty one covers their offsets, so
/// that the batches of a segment go on continuing each other. Records of aborted transactions go;
/// an end marker goes delete.retention.ms after nothing was left of its transaction. Usage: while
/// (need()) { feed; while (step()) ...; write take_output }.
class GroupCleaner {
  public:
    /// `map` outlives this. The groups of a round share it, and are cleaned in the log's order.
    GroupCleaner(std::vector<Segment> group, CleaningRules rules, OffsetMap& map);

    [[nodiscard]] std::optional<NeedBytes> need() const;
    /// The bytes asked for, which live until step() has returned false.
    void feed(ByteView bytes) { stream_.feed(bytes); }
    /// Rewrites the next batch of what was fed; false when there is none.
    [[nodiscard]] bool step();
    /// Takes the bytes that are to be written next to the new file.
    [[nodiscard]] std::vector<std::uint8_t> take_output() { return std::exchange(output_, {}); }
    /// The group must be left as it is.
    [[nodiscard]] const std::optional<Damage>& damage() const { return stream_.damage(); }

    // At the end:

    /// False when the one segment would be written again as it is.
    [[nodiscard]] bool has_changed() const { return has_changed_; }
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
    /// Where the offsets begin that an empty batch has yet to cover, and who led then.
    std::optional<Offset> gap_from_;
    LeaderEpoch gap_epoch_;
    bool has_changed_ = false;
    std::uint64_t removed_records_ = 0;
    std::vector<Offset> emptied_markers_;
};

}  // namespace dlog::storage
