#include "storage/batches.h"

#include <algorithm>
#include <bit>

#include "base/assert.h"
#include "codec/crc32c.h"

namespace dlog::storage {

std::optional<BatchWalker::Item> BatchWalker::stop_at(Stop stop, CorruptionReason reason) {
    DLOG_ASSERT(stop != Stop::kNone);
    stop_ = stop;
    reason_ = reason;
    return std::nullopt;
}

std::optional<BatchWalker::Item> BatchWalker::next() {
    if (stop_ != Stop::kNone) return std::nullopt;
    const ByteView rest = bytes_.subspan(position_);
    if (rest.empty()) return stop_at(Stop::kEnd, CorruptionReason::kTruncated);
    if (rest.size() < record::kBatchHeaderSize) {
        needed_ = record::kBatchHeaderSize;
        return stop_at(Stop::kMoreBytes, CorruptionReason::kTruncated);
    }
    const auto header = record::read_batch_header(rest);
    if (!header || header->size_bytes() > kBatchBytesMax) {
        return stop_at(Stop::kCorrupt, CorruptionReason::kBadHeader);
    }
    if (header->base_offset != expected_ || header->base_offset > kOffsetMax) {
        return stop_at(Stop::kCorrupt, CorruptionReason::kBadOffset);
    }
    if (rest.size() < header->size_bytes()) {
        needed_ = header->size_bytes();
        return stop_at(Stop::kMoreBytes, CorruptionReason::kTruncated);
    }
    const ByteView batch = rest.first(header->size_bytes());
    if (crc_ == CrcCheck::kYes && !record::verify_crc(batch)) {
        return stop_at(Stop::kCorrupt, CorruptionReason::kBadCrc);
    }
    const Item item{.bytes = batch, .header = *header, .position = position_};
    position_ += batch.size();
    expected_ = header->next_offset();
    return item;
}

Located locate_in_bytes(ByteView bytes, Offset expected, Offset wanted) {
    BatchWalker walker(bytes, expected, CrcCheck::kNo);
    while (const auto item = walker.next()) {
        if (item->header.next_offset() > wanted) {
            return {.outcome = Located::Outcome::kFound,
                    .position = item->position,
                    .bytes_needed = item->bytes.size(),
                    .first_offset = item->header.base_offset};
        }
    }
    // No later header confirms the last one's size and offsets. If they are corrupt, the caller
    // would blame the intact batches after it.
    const Verified passed = verify_range(bytes.first(walker.position()), expected);
    if (passed.size_bytes < walker.position()) {
        return {.outcome = Located::Outcome::kCorrupt,
                .position = passed.size_bytes,
                .first_offset = passed.next_offset,
                .reason = passed.reason};
    }
    Located located{.position = walker.position(), .first_offset = walker.expected()};
    switch (walker.stop()) {
        case BatchWalker::Stop::kNone:
            DLOG_UNREACHABLE();
        case BatchWalker::Stop::kEnd:
            located.outcome = Located::Outcome::kNotHere;
            break;
        case BatchWalker::Stop::kMoreBytes:
            located.outcome = Located::Outcome::kMoreBytes;
            located.bytes_needed = walker.bytes_needed();
            break;
        case BatchWalker::Stop::kCorrupt:
            located.outcome = Located::Outcome::kCorrupt;
            located.reason = walker.corruption_reason();
            break;
    }
    return located;
}

Verified verify_range(ByteView bytes, Offset expected) {
    BatchWalker walker(bytes, expected, CrcCheck::kYes);
    while (walker.next()) {
    }
    return {.size_bytes = walker.position(),
            .next_offset = walker.expected(),
            .bytes_needed = walker.bytes_needed(),
            .stop = walker.stop(),
            .reason = walker.corruption_reason()};
}

bool restore_leader_epochs(MutableBytes bytes, const EpochList& epochs) {
    bool was_wrong = false;
    while (const auto header = record::read_batch_header(bytes)) {
        if (header->size_bytes() > bytes.size() || header->base_offset > kOffsetMax) break;
        const MutableBytes batch = bytes.first(header->size_bytes());
        const LeaderEpoch epoch = epochs.epoch_of(header->last_offset());
        if (epoch != kNoEpoch && epoch != header->leader_epoch) {
            record::set_leader_epoch(batch, epoch);
            was_wrong = true;
        }
        bytes = bytes.subspan(batch.size());
    }
    return was_wrong;
}

namespace {

constexpr std::uint32_t kCrc32cPolynomial = 0x82f63b78;  // reflected (RFC 3720 §12.1)

/// Returns the XOR of a batch's stored and actual CRC.
std::uint32_t syndrome_of(ByteView batch) {
    return load_big_endian<std::uint32_t>(batch.data() + record::kCrcAt) ^
           codec::crc32c(batch.subspan(record::kAttributesAt));
}

/// A torn write leaves zeros that reach a sector boundary or the end of the write, as etcd's WAL
/// assumes too. Returns true if such zeros can explain the CRC of the batch at a file's `position`.
bool may_be_torn(ByteView batch, std::uint64_t position) {
    constexpr std::uint64_t kSectorBytes = 512;
    // The XOR of the four bytes from `at` on that would correct the CRC.
    std::uint32_t correction = syndrome_of(batch);
    std::size_t zeros = 0;
    for (std::size_t at = batch.size(); at-- > record::kCrcAt;) {
        // Run the CRC's shift register backwards by one byte.
        for (int bit = 0; bit < 8; ++bit) {
            correction =
                correction >> 31 == 0 ? correction << 1 : (correction ^ kCrc32cPolynomial) << 1 | 1;
        }
        zeros = batch[at] == 0 ? zeros + 1 : 0;
        // Encryption at rest moves the boundaries, but loses only whole sectors.
        const bool reaches_boundary = (position + at + zeros) % kSectorBytes <= zeros ||
                                      at + zeros == batch.size() || zeros > kSectorBytes / 2;
        if (zeros == 0 || !reaches_boundary) continue;
        if (zeros >= 4 || at < record::kAttributesAt || correction >> (8 * zeros) == 0) return true;
    }
    return false;
}

/// Returns the size of the invalid batch at the start of `bytes` if its CRC shows that one bit has
/// flipped, and has left its byte nonzero.
std::optional<std::size_t> size_if_bit_flipped(ByteView bytes, Offset expected) {
    if (bytes.size() < record::kBatchHeaderSize ||
        load_big_endian<std::int64_t>(bytes.data()) != expected.value) {
        return std::nullopt;
    }
    const std::size_t size =
        record::kLogOverhead +
        std::size_t{load_big_endian<std::uint32_t>(bytes.data() + sizeof(Offset))};
    if (size < record::kBatchHeaderSize || size > bytes.size()) return std::nullopt;
    const std::uint32_t syndrome = syndrome_of(bytes.first(size));
    const auto unless_zero = [&](std::size_t at) {
        return bytes[at] == 0 ? std::nullopt : std::optional(size);
    };
    if (syndrome == 0) return unless_zero(record::kMagicAt);
    if (std::has_single_bit(syndrome)) {
        return unless_zero(record::kCrcAt +
                           static_cast<std::size_t>(std::countl_zero(syndrome)) / 8);
    }
    // A CRC is linear: a flipped bit changes it by a value that depends only on the bit's distance
    // from the end. Generate these values, from the last bit backwards.
    std::uint32_t change = 1;
    for (std::size_t bit = size * 8; bit-- > record::kAttributesAt * 8;) {
        change = (change >> 1) ^ (change % 2 == 1 ? kCrc32cPolynomial : 0);
        if (change == syndrome) return unless_zero(bit / 8);
    }
    return std::nullopt;
}

}  // namespace

std::optional<std::size_t> size_unless_torn(ByteView bytes, Offset expected,
                                            std::uint64_t position) {
    if (const auto size = size_if_bit_flipped(bytes, expected)) return size;
    const auto header = record::read_batch_header(bytes);
    if (!header || header->base_offset != expected) return std::nullopt;
    const std::size_t size = header->size_bytes();
    const bool is_followed =
        bytes.size() >= size + sizeof(Offset) &&
        load_big_endian<std::int64_t>(bytes.data() + size) == header->next_offset().value;
    if (!is_followed || may_be_torn(bytes.first(size), position)) return std::nullopt;
    return size;
}

Cut cut_batches(ByteView bytes, const CutLimits& limits) {
    Cut cut{.next_offset = limits.expected};
    BatchWalker walker(bytes, limits.expected, CrcCheck::kNo);
    while (const auto item = walker.next()) {
        if (item->header.next_offset() > limits.limit) break;
        const std::size_t size = cut.size_bytes + item->bytes.size();
        const bool is_first = cut.size_bytes == 0;
        if (size > limits.max_bytes && !(is_first && limits.at_least_one)) break;
        cut = {.size_bytes = size, .next_offset = item->header.next_offset()};
    }
    return cut;
}

namespace {

/// `following` are the bytes after a batch that claims to end at `end`.
bool confirms_end(ByteView following, Offset end, const ResyncLimits& limits) {
    if (following.size() >= sizeof(Offset) &&
        load_big_endian<std::int64_t>(following.data()) == end.value) {
        return true;
    }
    return limits.is_high_known ? end == limits.high : !record::read_batch_header(following);
}

}  // namespace

Offset claimed_end(ByteView bytes, Offset first) {
    const auto header = record::read_batch_header(bytes);
    return header ? first + header->last_offset_delta + 1 : kNoOffset;
}

std::optional<std::size_t> confirmed_size(ByteView bytes, Offset first) {
    const auto header = record::read_batch_header(bytes);
    const bool has_successor =
        header && header->size_bytes() < bytes.size() &&
        BatchWalker(bytes.subspan(header->size_bytes()), claimed_end(bytes, first), CrcCheck::kYes)
            .next();
    return has_successor ? header->size_bytes() : size_if_bit_flipped(bytes, first);
}

Resync find_intact_batch(ByteView bytes, const ResyncLimits& limits) {
    constexpr std::uint64_t kDebtMax = 4 << 20;
    std::uint64_t debt = limits.debt;
    std::size_t at = 0;
    for (; at + record::kBatchHeaderSize <= bytes.size(); ++at) {
        debt -= std::min(debt, kResyncCreditPerByte);
        if (bytes[at + record::kMagicAt] != record::kMagic || debt > kDebtMax) continue;
        const ByteView rest = bytes.subspan(at);
        const auto header = record::read_batch_header(rest);
        if (!header || at + header->size_bytes() > limits.size_max) continue;
        // Apply BatchWalker's limits too, or it would report the batch found here as corrupt.
        if (header->size_bytes() > kBatchBytesMax || header->base_offset > kOffsetMax) continue;
        if (header->base_offset < limits.low || header->next_offset() > limits.high) continue;
        const std::size_t needed = std::min<std::uint64_t>(
            header->size_bytes() + record::kBatchHeaderSize, limits.size_max - at);
        if (needed > rest.size()) {
            return {.outcome = Resync::Outcome::kMoreBytes,
                    .position = at,
                    .bytes_needed = needed,
                    .debt = debt};
        }
        const bool is_confirmed =
            header->base_offset == limits.claimed ||
            confirms_end(rest.subspan(header->size_bytes()), header->next_offset(), limits);
        if (is_confirmed && record::verify_crc(rest.first(header->size_bytes()))) {
            return {.outcome = Resync::Outcome::kFound,
                    .position = at,
                    .offset = header->base_offset,
                    .debt = debt};
        }
        debt += header->size_bytes();
    }
    return {.position = at, .debt = debt};
}

}  // namespace dlog::storage
