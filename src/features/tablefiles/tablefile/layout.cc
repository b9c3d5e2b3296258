#include "tablefiles/tablefile/layout.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/result.h"
#include "codec/crc32c.h"
#include "tablefiles/tablefile/atomic_words.h"
#include "tablefiles/tablefile/row.h"

namespace dlog::tablefile {

namespace {

constexpr std::string_view kMagic = "DLTB";
constexpr std::uint16_t kVersion = 1;
/// The version of a file whose entries have ranks.
constexpr std::uint16_t kRanksVersion = 2;
constexpr std::size_t kVersionAt = 4;
constexpr std::size_t kFieldsAt = 6;
constexpr std::size_t kSkipsMisplacedAt = 7;
constexpr std::size_t kCrcAt = kHeaderBytes - sizeof(std::uint32_t);

constexpr std::uint32_t kNameBytesMax = 255;
constexpr std::uint64_t kEntryBytesMax = std::uint64_t{1} << 46;

/// A table file's tail (its append-only section) holds a quarter of the file's keys and bytes, but
/// at least these minimums. The number of changes between rewrites is therefore proportional to the
/// file size.
constexpr std::uint64_t kSlotsMin = 1 << 16;
constexpr std::uint64_t kChangeBytesMin = 16 << 20;
/// The maximum total size of appended changes: a hash table slot stores a change's position in 36
/// bits, counted in 8-byte words.
constexpr std::uint64_t kChangeBytesMax = std::uint64_t{1} << 38;

/// Calls `visit` with each field and its position, in file order.
template <class AnyHeader>
void visit_fields(AnyHeader& header, auto visit) {
    std::size_t at = kFieldsAt;
    const auto each = [&](auto&... fields) { ((visit(fields, at), at += sizeof(fields)), ...); };
    each(header.builder);
    ++at;
    each(header.secret.low, header.secret.high, header.topic_id.high, header.topic_id.low,
         header.entry_bytes, header.key_count, header.partition_count, header.name_bytes,
         header.stride, header.function_bytes);
}

bool is_sound(const Header& header) {
    const bool has_its_entries =
        header.stride == 0 || header.entry_bytes == std::uint64_t{header.stride} * header.key_count;
    return header.partition_count > 0 && header.partition_count <= kPartitionsMax &&
           header.name_bytes <= kNameBytesMax && header.entry_bytes <= kEntryBytesMax &&
           has_its_entries;
}

std::uint64_t round_up(std::uint64_t bytes, std::uint64_t unit) {
    return (bytes + unit - 1) / unit * unit;
}

}  // namespace

std::array<std::uint8_t, kHeaderBytes> write_header(const Header& header) {
    DLOG_ASSERT(is_sound(header), header.partition_count, header.name_bytes, header.entry_bytes);
    std::array<std::uint8_t, kHeaderBytes> bytes{};
    std::ranges::copy(as_bytes(kMagic), bytes.begin());
    store_little_endian(&bytes[kVersionAt], header.has_ranks ? kRanksVersion : kVersion);
    bytes[kSkipsMisplacedAt] = header.skips_misplaced ? 1 : 0;
    visit_fields(header,
                 [&](auto field, std::size_t at) { store_little_endian(&bytes[at], field); });
    store_little_endian(&bytes[kCrcAt], codec::crc32c(ByteView(bytes).first(kCrcAt)));
    return bytes;
}

Result<Header> read_header(ByteView bytes) {
    if (!as_text(bytes).starts_with(kMagic)) return unexpected(Error::kNoTable);
    if (bytes.size() < kHeaderBytes) return unexpected(Error::kCut);
    const auto version = load_little_endian<std::uint16_t>(&bytes[kVersionAt]);
    if (version > kRanksVersion) return unexpected(Error::kNewer);
    if (load_little_endian<std::uint32_t>(&bytes[kCrcAt]) != codec::crc32c(bytes.first(kCrcAt))) {
        return unexpected(Error::kCorrupt);
    }
    Header header{.has_ranks = version == kRanksVersion,
                  .skips_misplaced = bytes[kSkipsMisplacedAt] != 0};
    visit_fields(header, [&]<class T>(T& field, std::size_t at) {
        field = load_little_endian<T>(&bytes[at]);
    });
    if (std::to_underlying(header.builder) >= hashing::kBuilders.size()) {
        return unexpected(Error::kNewer);
    }
    if (version < kVersion || !is_sound(header)) return unexpected(Error::kCorrupt);
    return header;
}

std::int64_t Progress::lag() const {
    std::int64_t sum = 0;
    for (const Position& one : partitions) {
        sum += std::clamp<std::int64_t>(one.end.since(one.next), 0, INT64_MAX - sum);
    }
    return sum;
}

Layout::Layout(const Header& header) {
    const std::uint64_t keys = header.key_count;
    const std::uint64_t position_bytes = header.partition_count * kPositionWords * kWordBytes;
    name = kHeaderBytes;
    positions = round_up(name + header.name_bytes, kWordBytes);
    function = positions + position_bytes;
    offsets = round_up(function + header.function_bytes, kWordBytes);
    entries = round_up(offsets + (header.stride == 0 ? (keys + 1) * kWordBytes : 0), 64);
    origins = round_up(entries + header.entry_bytes, kWordBytes);
    ranks = origins + (header.partition_count > 1 ? keys * kWordBytes : 0);
    sums = round_up(ranks + (header.has_ranks ? keys * kWordBytes : 0), kBlockBytes);
    status = round_up(sums + sums / kBlockBytes * sizeof(std::uint32_t), kBlockBytes);
    slots = status + kStatusWords * kWordBytes + position_bytes;
    changes = slots + std::bit_ceil(std::max(kSlotsMin, keys / 2)) * kWordBytes;
    end = changes + std::clamp(round_up(header.entry_bytes / 4, kWordBytes), kChangeBytesMin,
                               kChangeBytesMax);
}

}  // namespace dlog::tablefile
