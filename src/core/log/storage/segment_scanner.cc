#include "storage/segment_scanner.h"

#include <algorithm>

#include "base/assert.h"
#include "storage/batches.h"

namespace dlog::storage {
namespace {

constexpr std::size_t kFirstReadBytes = std::size_t{64} << 10;
constexpr std::size_t kReadBytes = std::size_t{1} << 20;
constexpr Offset kUnknownEndOffset{INT64_MAX};

std::optional<record::EndMarker> read_marker(ByteView batch) {
    const auto marker = record::read_end_marker(batch);
    if (!marker) return std::nullopt;
    return *marker;
}

}  // namespace

SegmentScanner::SegmentScanner(Offset segment, IndexEntry from, IndexEntry end)
    : segment_(segment),
      // Indexes hold 32-bit distances.
      end_{std::min(end.offset, segment + UINT32_MAX),
           std::min<std::uint64_t>(end.position, UINT32_MAX)},
      is_end_known_(end.offset != kUnknownEndOffset),
      begin_(from.position),
      position_(from.position),
      expected_(from.offset) {
    DLOG_ASSERT(from.position <= end_.position, from.position, end_.position);
    is_at_end_ = position_ == end_.position;
    is_done_ = is_at_end_;
    if (!is_done_) static_cast<void>(ask(kFirstReadBytes));
}

std::optional<NeedBytes> SegmentScanner::need() const {
    return is_done_ ? std::nullopt : need_;
}

std::optional<SegmentScanner::Event> SegmentScanner::ask(std::size_t size_bytes) {
    const std::uint64_t left = end_.position - position_;
    need_ = NeedBytes{.segment = segment_,
                      .position = position_,
                      .size_bytes = std::min<std::uint64_t>(size_bytes, left)};
    return std::nullopt;
}

void SegmentScanner::feed(ByteView bytes) {
    DLOG_ASSERT(need_ && !is_done_ && bytes.size() <= need_->size_bytes, bytes.size());
    bytes_ = bytes;
    bytes_at_ = need_->position;
    const std::uint64_t bytes_end = bytes_at_ + bytes.size();
    if (bytes.size() < need_->size_bytes) end_.position = bytes_end;
    is_at_end_ = bytes_end == end_.position;
    need_.reset();
}

ByteView SegmentScanner::rest() const {
    DLOG_ASSERT(position_ >= bytes_at_ && position_ - bytes_at_ <= bytes_.size(), position_);
    return bytes_.subspan(position_ - bytes_at_);
}

std::optional<SegmentScanner::Event> SegmentScanner::next() {
    if (is_done_ || need_) return std::nullopt;
    if (!is_corrupt_) {
        if (auto event = next_batch()) return event;
        if (is_done_ || need_) return std::nullopt;
    }
    return next_after_corruption();
}

std::optional<SegmentScanner::Event> SegmentScanner::next_batch() {
    const ByteView bytes = rest();
    BatchWalker walker(bytes, expected_, CrcCheck::kYes);
    auto reason = CorruptionReason::kBadOffset;
    const auto item = walker.next();
    if (item && item->header.next_offset() <= end_.offset) {
        Batch batch{.place = {.base_offset = item->header.base_offset,
                              .next_offset = item->header.next_offset(),
                              .position = position_,
                              .size_bytes = item->bytes.size(),
                              .max_timestamp = item->header.max_timestamp},
                    .header = item->header};
        if (item->header.is_control()) batch.end_marker = read_marker(item->bytes);
        position_ += item->bytes.size();
        expected_ = batch.place.next_offset;
        resync_debt_ -= std::min(resync_debt_, kResyncCreditPerByte * item->bytes.size());
        return batch;
    }
    if (!item) {
        if (walker.stop() == BatchWalker::Stop::kEnd && is_at_end_) {
            is_done_ = true;
            return std::nullopt;
        }
        if (walker.stop() == BatchWalker::Stop::kEnd) return ask(kReadBytes);
        if (walker.stop() == BatchWalker::Stop::kMoreBytes && !is_at_end_ &&
            walker.bytes_needed() <= end_.position - position_) {
            return ask(std::max(kReadBytes, std::min(walker.bytes_needed(), 2 * bytes.size())));
        }
        // The next batch's offset can confirm the size of an invalid one.
        const auto header = record::read_batch_header(bytes);
        if (header && !is_at_end_ && header->size_bytes() <= bytes.size() &&
            bytes.size() < header->size_bytes() + sizeof(Offset)) {
            return ask(header->size_bytes() + kReadBytes);
        }
        reason = walker.corruption_reason();
    }
    begin_corruption(reason);
    return std::nullopt;
}

/// Skips the invalid batch at the current position, if its size can be confirmed.
void SegmentScanner::begin_corruption(CorruptionReason reason) {
    const ByteView bytes = rest();
    is_corrupt_ = true;
    looks_torn_ = true;
    corruption_position_ = position_;
    corruption_reason_ = reason;
    claimed_end_ = claimed_end(bytes, expected_);
    if (bytes.size() < record::kBatchHeaderSize) return;
    const std::uint64_t claimed_bytes =
        record::kLogOverhead +
        std::uint64_t{load_big_endian<std::uint32_t>(bytes.data() + sizeof(Offset))};
    if (claimed_bytes > bytes.size()) return;
    // A record's value can consist of overlapping invalid batches, so examine each byte only once.
    if (position_ < examined_to_) {
        resync_debt_ += claimed_bytes;
        return;
    }
    examined_to_ = position_ + claimed_bytes;
    const std::optional<std::size_t> size = size_unless_torn(bytes, expected_, position_);
    looks_torn_ = !size;
    position_ += size ? *size : confirmed_size(bytes, expected_).value_or(0);
}

Corruption SegmentScanner::corruption_to(std::uint64_t position, Offset next_offset) const {
    return {.segment = segment_,
            .position = corruption_position_,
            .end_position = position,
            .first_offset = expected_,
            .next_offset = next_offset,
            .reason = corruption_reason_};
}

std::optional<SegmentScanner::Event> SegmentScanner::next_after_corruption() {
    // Start the search one byte after the start of the corrupt batch.
    const std::size_t skip = position_ == corruption_position_ ? 1 : 0;
    ByteView bytes = rest();
    bytes = bytes.subspan(std::min(skip, bytes.size()));
    const std::uint64_t begin = position_ + skip;
    const std::uint64_t left = end_.position > begin ? end_.position - begin : 0;
    const Resync found = find_intact_batch(bytes, {.low = expected_,
                                                   .high = end_.offset,
                                                   .is_high_known = is_end_known_,
                                                   .size_max = left,
                                                   .claimed = claimed_end_,
                                                   .debt = resync_debt_});
    resync_debt_ = found.debt;
    // The next batch is invalid too, so what is found may be inside a torn one.
    if (found.position > 0) looks_torn_ = true;
    switch (found.outcome) {
        case Resync::Outcome::kFound: {
            position_ = begin + found.position;
            const Corruption corruption = corruption_to(position_, found.offset);
            expected_ = found.offset;
            is_corrupt_ = false;
            return corruption;
        }
        case Resync::Outcome::kMoreBytes:
            if (!is_at_end_) {
                position_ = begin + found.position;
                const std::size_t have = bytes.size() - found.position;
                return ask(std::max(kReadBytes, std::min(found.bytes_needed, 2 * have)));
            }
            break;
        case Resync::Outcome::kNone:
            if (!is_at_end_) {
                position_ = begin + found.position;
                return ask(kReadBytes);
            }
            break;
    }
    position_ = end_.position;
    is_done_ = true;
    return corruption_to(position_, is_end_known_ ? end_.offset : expected_);
}

IndexBuilder::IndexBuilder(SegmentIndex index, IndexEntry end, std::int64_t interval_bytes)
    : index_(std::move(index)),
      end_(end),
      interval_bytes_(interval_bytes),
      scanner_(index_.base_offset(), index_.covers_to(), end) {}

void IndexBuilder::feed(ByteView bytes) {
    scanner_.feed(bytes);
    while (const auto event = scanner_.next()) {
        if (const auto* batch = std::get_if<SegmentScanner::Batch>(&*event)) {
            index_.add(batch->place, interval_bytes_);
            continue;
        }
        const Corruption& corruption = std::get<Corruption>(*event);
        damages_.push_back(corruption);
        if (corruption.end_position < end_.position) {
            index_.skip_to({corruption.next_offset, corruption.end_position});
        }
    }
    // The index must cover the whole segment, even if the end of the file is corrupt.
    if (!scanner_.need() && index_.covers_to() != end_) index_.skip_to(end_);
}

}  // namespace dlog::storage
