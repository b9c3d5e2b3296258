#include "storage/cleaner.h"

#include <algorithm>

#include "base/assert.h"
#include "record/batch.h"
#include "record/builder.h"
#include "record/end_marker.h"
#include "record/rank.h"

namespace dlog::storage {
namespace {

/// The chunk size for reading and processing. Each chunk costs several thread switches.
constexpr std::size_t kPieceBytes = std::size_t{4} << 20;

/// Slightly below 2^32, to leave space for empty filler batches.
constexpr std::uint64_t kFileBytesMax = UINT32_MAX - (std::uint64_t{1} << 20);

Timestamp newest_of(const Segment& segment) {
    return segment.max_timestamp.ms >= 0 ? segment.max_timestamp : segment.last_append;
}

bool is_filler(const record::BatchHeader& header) {
    return header.record_count == 0 && !header.has_producer();
}

/// Whether compaction can tell which records the record replaces.
bool has_identity(const OffsetMap& map, const record::Record& record) {
    return record.key || map.strategy().uses_row_ids;
}

/// With row ids, any other record without a value is a row of NULLs.
bool is_tombstone(const OffsetMap& map, const record::Record& record) {
    return !record.value && (!map.strategy().uses_row_ids || has_row_id(record.key));
}

std::optional<Rank> rank_unless_deletion(const OffsetMap& map, const record::Record& record) {
    if (!record.value) return std::nullopt;
    return record::rank_of(map.strategy(), record);
}

}  // namespace

// The functions below select the segments to compact.

std::span<const Segment> segments_before(std::span<const Segment> segments, Offset end) {
    const auto after = std::ranges::upper_bound(segments, end, {}, &Segment::end_offset);
    return segments.first(static_cast<std::size_t>(after - segments.begin()));
}

double Cleanable::dirty_ratio() const {
    const std::uint64_t all = clean_bytes + dirty_bytes;
    return all == 0 ? 0 : static_cast<double>(dirty_bytes) / static_cast<double>(all);
}

Cleanable find_cleanable(std::span<const Segment> sealed, Offset cleaned_to, Timestamp now,
                         std::int64_t min_lag_ms) {
    Cleanable cleanable;
    if (sealed.empty()) return cleanable;
    cleanable.dirty_from = std::max(cleaned_to, sealed.front().base_offset);
    cleanable.dirty_to = cleanable.dirty_from;
    for (const Segment& segment : sealed) {
        const bool is_dirty = segment.end_offset > cleanable.dirty_from;
        // This follows Kafka's LogCleanerManager.cleanableOffsets.
        if (is_dirty && min_lag_ms > 0 && newest_of(segment).ms > now.ms - min_lag_ms) break;
        ++cleanable.segment_count;
        (is_dirty ? cleanable.dirty_bytes : cleanable.clean_bytes) += segment.size_bytes;
        if (is_dirty) cleanable.dirty_to = segment.end_offset;
    }
    return cleanable;
}

std::size_t group_size(std::span<const Segment> segments, std::int64_t bytes_max) {
    DLOG_ASSERT(!segments.empty());
    std::uint64_t size_bytes = segments.front().size_bytes;
    std::size_t count = 1;
    for (; count < segments.size(); ++count) {
        const Segment& next = segments[count];
        size_bytes += next.size_bytes;
        if (static_cast<std::int64_t>(size_bytes) > bytes_max) break;
        // Index entries hold 32-bit offset deltas, so a segment's offset range is limited, as in
        // Log::must_roll.
        if (next.end_offset.since(segments.front().base_offset) > INT32_MAX) break;
        if (next.base_offset != segments[count - 1].end_offset) break;
    }
    return count;
}

// The classes below iterate over a segment's batches and records.

SegmentStream::SegmentStream(const Segment& segment)
    : segment_(segment), expected_(segment.base_offset), want_(kPieceBytes) {}

std::optional<NeedBytes> SegmentStream::need() const {
    const std::uint64_t left = segment_.size_bytes - position_;
    if (corruption_ || left == 0) return std::nullopt;
    return NeedBytes{.segment = segment_.base_offset,
                     .position = position_,
                     .size_bytes = static_cast<std::size_t>(std::min<std::uint64_t>(want_, left))};
}

void SegmentStream::feed(ByteView bytes) {
    const auto asked = need();
    DLOG_ASSERT(asked && bytes.size() <= asked->size_bytes, bytes.size());
    is_short_ = bytes.size() < asked->size_bytes;
    walker_.emplace(bytes, expected_, CrcCheck::kYes);
    want_ = kPieceBytes;
}

std::optional<BatchWalker::Item> SegmentStream::next() {
    if (!walker_ || corruption_) return std::nullopt;
    if (const auto item = walker_->next()) {
        if (item->header.next_offset() <= segment_.end_offset) return item;
        position_ += item->position;
        expected_ = item->header.base_offset;
        stop_at(CorruptionReason::kBadOffset);
        return std::nullopt;
    }
    position_ += walker_->position();
    expected_ = walker_->expected();
    const std::uint64_t left = segment_.size_bytes - position_;
    if (walker_->stop() == BatchWalker::Stop::kCorrupt) {
        stop_at(walker_->corruption_reason());
    } else if (walker_->stop() == BatchWalker::Stop::kMoreBytes) {
        want_ = std::max(want_, walker_->bytes_needed());
        if (is_short_ || walker_->bytes_needed() > left) stop_at(CorruptionReason::kTruncated);
    } else if (is_short_) {
        stop_at(CorruptionReason::kTruncated);
    } else if (left == 0 && expected_ != segment_.end_offset) {
        stop_at(CorruptionReason::kBadOffset);
    }
    walker_.reset();
    return std::nullopt;
}

void SegmentStream::stop_at(CorruptionReason reason) {
    corruption_ = {.segment = segment_.base_offset,
                   .position = position_,
                   .end_position = segment_.size_bytes,
                   .first_offset = expected_,
                   .next_offset = segment_.end_offset,
                   .reason = reason};
}

void SegmentStream::note_corruption(const record::BatchHeader& header, CorruptionReason reason) {
    expected_ = header.base_offset;
    stop_at(reason);
}

// DirtyScan finds the latest offset of each key.

KeyedRecords::KeyedRecords(ByteView batch, const OffsetMap& map, record::ReaderScratch& scratch,
                           bool has_keys)
    : map_(map), has_keys_(has_keys) {
    if (auto reader = record::BatchReader::open(batch, scratch)) {
        reader_ = *reader;
    } else {
        is_corrupt_ = true;
    }
}

const KeyedRecords::Item* KeyedRecords::next() {
    if (at_ == count_) fill();
    return at_ == count_ ? nullptr : &items_[at_++];
}

void KeyedRecords::fill() {
    at_ = count_ = 0;
    while (reader_ && count_ < kBlock) {
        Item& item = items_[count_];
        const auto more = reader_->next(item.record);
        if (!more || !*more) {
            is_corrupt_ = !more;
            reader_.reset();
            return;
        }
        if (has_keys_ && map_.strategy().uses_row_ids) {
            item.key = map_.hash_row(item.record.key, item.record.offset);
        } else if (has_keys_ && item.record.key) {
            item.key = map_.hash(*item.record.key);
        }
        ++count_;
    }
}

DirtyScan::DirtyScan(std::vector<Segment> segments, Offset from,
                     std::shared_ptr<const AbortedRecords> aborted, OffsetMap& map)
    : segments_(std::move(segments)),
      from_(from),
      aborted_(std::move(aborted)),
      map_(map),
      stream_(segments_.front()),
      end_(segments_.back().end_offset) {
    next_segment();
}

/// Advances to the next segment when the current one is exhausted.
void DirtyScan::next_segment() {
    while (!stream_.need() && !stream_.corruption() && !is_done_) {
        if (++at_ == segments_.size()) {
            is_done_ = true;
        } else {
            stream_ = SegmentStream(segments_[at_]);
        }
    }
}

std::optional<NeedBytes> DirtyScan::need() const {
    return is_done_ ? std::nullopt : stream_.need();
}

bool DirtyScan::step() {
    if (const auto batch = stream_.next()) {
        is_done_ = !add(*batch);
        return !is_done_;
    }
    next_segment();
    return false;
}

bool DirtyScan::add(const BatchWalker::Item& batch) {
    const record::BatchHeader& header = batch.header;
    if (header.next_offset() <= from_ || header.is_control()) return true;
    const bool is_aborted =
        header.is_transactional() && aborted_->contains(header.producer_id, header.base_offset);
    if (is_aborted) return true;
    KeyedRecords records(batch.bytes, map_, scratch_);
    while (const KeyedRecords::Item* const item = records.next()) {
        const record::Record& record = item->record;
        if (record.offset < from_ || !has_identity(map_, record)) continue;
        const bool has_room =
            map_.strategy().is_ranked()
                ? map_.put_ranked(item->key, record.offset, rank_unless_deletion(map_, record))
                : map_.put(item->key, record.offset);
        if (has_room) continue;
        end_ = record.offset;
        return false;
    }
    if (records.is_corrupt()) stream_.note_corruption(header, CorruptionReason::kBadHeader);
    return true;
}

// GroupCleaner rewrites segments without their superseded records.

std::shared_ptr<const ProducerTails> producer_tails(const ProducerMap& producers) {
    auto tails = std::make_shared<ProducerTails>();
    for (const auto& [id, state] : producers) {
        ProducerTail& tail = (*tails)[id];
        tail.marker = state.marker_offset;
        if (state.batch_count > 0) tail.batches = state.batches.front().last_offset;
    }
    return tails;
}

GroupCleaner::GroupCleaner(std::vector<Segment> group, CleaningRules rules, OffsetMap& map)
    : group_(std::move(group)),
      rules_(std::move(rules)),
      map_(map),
      stream_(group_.front()),
      cleaned_{.base_offset = group_.front().base_offset,
               .end_offset = group_.front().base_offset,
               .last_append = group_.back().last_append},
      index_(group_.front().base_offset),
      has_changed_(group_.size() > 1) {
    for (std::size_t i = 1; i < group_.size(); ++i) {
        DLOG_ASSERT(group_[i].base_offset == group_[i - 1].end_offset, group_[i].base_offset);
        cleaned_.last_append = std::max(cleaned_.last_append, group_[i - 1].last_append);
    }
}

std::optional<NeedBytes> GroupCleaner::need() const {
    return stream_.need();
}

bool GroupCleaner::step() {
    if (const auto batch = stream_.next()) {
        clean(*batch);
        return true;
    }
    while (!stream_.need() && !stream_.corruption()) {
        if (at_ + 1 == group_.size()) {
            fill_gap(group_.back().end_offset);
            DLOG_ASSERT(cleaned_.end_offset == group_.back().end_offset, cleaned_.end_offset);
            break;
        }
        stream_ = SegmentStream(group_[++at_]);
    }
    return false;
}

bool GroupCleaner::is_kept(const KeyedRecords::Item& item, bool has_bits, bool keeps_tombstones) {
    const record::Record& record = item.record;
    // A record that the map does not cover may be the latest of its key.
    if (record.offset >= rules_.map_end) return true;
    // A keyless record predates cleanup.policy=compact. Kafka drops it too.
    if (!has_identity(map_, record)) return false;
    if (has_bits) {
        if (!map_.is_latest(record.offset)) return false;
    } else if (map_.strategy().is_ranked()) {
        // Keep a key's last tombstone even if a record follows it. Otherwise a consumer that has
        // read a higher-ranked record from before the tombstone would keep that record.
        if (!map_.keeps_ranked(item.key, record.offset, rank_unless_deletion(map_, record))) {
            return false;
        }
    } else if (const auto latest = map_.find(item.key); latest && record.offset < *latest) {
        return false;
    }
    const bool is_expired = is_tombstone(map_, record) && !keeps_tombstones;
    if (is_expired) purged_end_ = record.offset + 1;
    return !is_expired;
}

/// True if the batch's tombstones or end marker have passed their delete horizon (KIP-534).
bool GroupCleaner::is_due(const record::BatchHeader& header) const {
    return header.has_delete_horizon() && rules_.now >= header.base_timestamp &&
           header.next_offset() <= rules_.deletions_end;
}

Timestamp GroupCleaner::new_horizon() const {
    const std::int64_t left = INT64_MAX - std::max<std::int64_t>(rules_.retained_from.ms, 0);
    return Timestamp{rules_.retained_from.ms + std::min(left, rules_.delete_retention_ms)};
}

void GroupCleaner::clean(const BatchWalker::Item& batch) {
    const record::BatchHeader& header = batch.header;
    if (header.is_control()) return clean_marker(batch);
    if (header.is_transactional()) rules_.begun->met_batch(header.producer_id);
    if (header.base_offset >= rules_.map_end) return keep(header, batch.bytes);
    clean_records(batch);
}

/// A marker's retention starts in the first round that finds no batch of its transaction (Kafka's
/// LogCleaner.cleanInto).
void GroupCleaner::clean_marker(const BatchWalker::Item& batch) {
    const record::BatchHeader& header = batch.header;
    const auto marker = record::read_end_marker(batch.bytes);
    if (!marker || header.base_offset >= rules_.map_end) return keep(header, batch.bytes);
    if (!marker->is_commit) emptied_markers_.push_back(header.base_offset);
    if (rules_.begun->met_marker(header.producer_id)) return keep(header, batch.bytes);
    const auto tail = rules_.producer_tails->find(header.producer_id);
    const bool is_last =
        tail != rules_.producer_tails->end() && tail->second.marker == header.base_offset;
    if (is_due(header) && !is_last) {
        ++removed_records_;
        purged_end_ = header.next_offset();
        return drop(header);
    }
    if (header.has_delete_horizon()) return keep(header, batch.bytes);
    auto reader = record::BatchReader::open(batch.bytes, scratch_);
    record::Record record;
    if (!reader || !reader->next(record)) {
        return stream_.note_corruption(header, CorruptionReason::kBadHeader);
    }
    const auto rebuilt = record::rebuild(header, {&record, 1}, new_horizon());
    if (!rebuilt) return stream_.note_corruption(header, CorruptionReason::kBadHeader);
    has_changed_ = true;
    keep(*record::read_batch_header(rebuilt->view()), rebuilt->view());
}

void GroupCleaner::clean_records(const BatchWalker::Item& batch) {
    const record::BatchHeader& header = batch.header;
    const auto tail = rules_.producer_tails->find(header.producer_id);
    const bool is_recent =
        tail != rules_.producer_tails->end() && header.last_offset() >= tail->second.batches;
    const bool is_aborted = header.is_transactional() &&
                            rules_.aborted->contains(header.producer_id, header.base_offset);
    const bool has_bits = map_.has_bits(header.base_offset, header.next_offset());
    const bool has_none = has_bits && header.next_offset() <= rules_.map_end &&
                          !map_.has_latest(header.base_offset, header.next_offset());
    if ((is_aborted || has_none) && !is_recent) {
        removed_records_ += static_cast<std::size_t>(header.record_count);
        return drop(header);
    }
    const bool keeps_tombstones = !is_due(header);
    KeyedRecords records(batch.bytes, map_, scratch_, !has_bits);
    bool has_tombstones = false;
    kept_.clear();
    while (const KeyedRecords::Item* const item = records.next()) {
        if (is_aborted || !is_kept(*item, has_bits, keeps_tombstones)) continue;
        kept_.push_back(item->record);
        has_tombstones |= is_tombstone(map_, item->record);
    }
    if (records.is_corrupt()) return stream_.note_corruption(header, CorruptionReason::kBadHeader);
    const auto count = static_cast<std::size_t>(header.record_count);
    removed_records_ += count - kept_.size();
    if (kept_.empty() && !is_recent) return drop(header);
    std::optional<Timestamp> horizon;
    if (header.has_delete_horizon()) {
        horizon = header.base_timestamp;
    } else if (has_tombstones) {
        horizon = new_horizon();
    }
    if (kept_.size() == count && horizon.has_value() == header.has_delete_horizon()) {
        return keep(header, batch.bytes);
    }
    const auto rebuilt = record::rebuild(header, kept_, horizon);
    if (!rebuilt) return stream_.note_corruption(header, CorruptionReason::kBadHeader);
    has_changed_ = true;
    keep(*record::read_batch_header(rebuilt->view()), rebuilt->view());
}

void GroupCleaner::keep(const record::BatchHeader& header, ByteView bytes) {
    // Recompression can enlarge the records, and index positions have only 32 bits.
    if (cleaned_.size_bytes + bytes.size() > kFileBytesMax) {
        return stream_.note_corruption(header, CorruptionReason::kBadHeader);
    }
    fill_gap(header.base_offset);
    put(header, bytes);
}

/// An empty batch never spans two leader epochs, so that the epochs can be recovered from the log.
void GroupCleaner::drop(const record::BatchHeader& header) {
    const bool is_gap_open = gap_from_.has_value();
    if (is_gap_open && gap_epoch_ != header.leader_epoch) fill_gap(header.base_offset);
    // Dropping a lone empty batch between two kept batches changes nothing, because it is
    // recreated.
    has_changed_ |= is_gap_open || !is_filler(header);
    if (gap_from_) return;
    gap_from_ = header.base_offset;
    gap_epoch_ = header.leader_epoch;
}

void GroupCleaner::fill_gap(Offset to) {
    if (!gap_from_) return;
    const Buffer filler = record::make_empty_batch(*gap_from_, to, gap_epoch_);
    gap_from_.reset();
    put(*record::read_batch_header(filler.view()), filler.view());
}

void GroupCleaner::put(const record::BatchHeader& header, ByteView bytes) {
    DLOG_ASSERT(header.base_offset == cleaned_.end_offset, header.base_offset, cleaned_.end_offset);
    index_.add({.base_offset = header.base_offset,
                .next_offset = header.next_offset(),
                .position = cleaned_.size_bytes,
                .size_bytes = bytes.size(),
                .max_timestamp = header.max_timestamp},
               rules_.index_interval_bytes);
    cleaned_.add(header);
    output_.insert(output_.end(), bytes.begin(), bytes.end());
}

}  // namespace dlog::storage
