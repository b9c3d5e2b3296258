#include "tablefiles/tablefile/row.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/crc32c.h"

namespace dlog::tablefile {

namespace {

constexpr std::size_t kKeySizeAt = 4;
constexpr std::size_t kValueSizeAt = 8;
constexpr std::size_t kOriginAt = 12;
constexpr std::size_t kKeyAt = 20;
constexpr std::uint32_t kDeletion = UINT32_MAX;
/// This bit of the key size is set if a rank follows the padding.
constexpr std::uint32_t kHasRank = 1U << 31;

std::size_t padded(std::size_t key_size, std::size_t value_size, bool has_rank) {
    return (kKeyAt + key_size + value_size + 7) / 8 * 8 + (has_rank ? sizeof(Rank) : 0);
}

}  // namespace

Origin Origin::of(std::uint32_t partition, Timestamp time) {
    DLOG_ASSERT(partition < kPartitionsMax, partition);
    // The latest representable time is in the year 2527.
    constexpr std::int64_t kLatest = UINT64_MAX / kPartitionsMax;
    const auto ms = static_cast<std::uint64_t>(std::clamp<std::int64_t>(time.ms, 0, kLatest));
    return {ms * kPartitionsMax + partition};
}

Rows operator+(Rows first, Rows second) {
    const std::size_t count = first.count + second.count;
    return {count, [first = std::move(first), second = std::move(second)](std::size_t i) {
                return i < first.count ? first.at(i) : second.at(i - first.count);
            }};
}

std::size_t change_bytes(const Row& row) {
    return padded(row.key.size(), row.value.value_or("").size(), row.rank != kLowestRank);
}

void write_change(const Row& row, MutableBytes into) {
    const std::string_view value = row.value.value_or("");
    DLOG_ASSERT(into.size() == change_bytes(row) && into.size() < kDeletion, into.size());
    DLOG_ASSERT(row.key.size() < kHasRank, row.key.size());
    const bool has_rank = row.rank != kLowestRank;
    store_little_endian(&into[kKeySizeAt],
                        static_cast<std::uint32_t>(row.key.size()) | (has_rank ? kHasRank : 0));
    store_little_endian(&into[kValueSizeAt],
                        row.value ? static_cast<std::uint32_t>(value.size()) : kDeletion);
    store_little_endian(&into[kOriginAt], row.origin.bits);
    const auto value_at = std::ranges::copy(as_bytes(row.key), into.begin() + kKeyAt).out;
    std::fill(std::ranges::copy(as_bytes(value), value_at).out, into.end(), 0);
    if (has_rank) store_little_endian(into.last(sizeof(Rank)).data(), row.rank);
    store_little_endian(into.data(), codec::crc32c(into.subspan(kKeySizeAt)));
}

std::optional<Row> read_change(ByteView bytes) {
    if (bytes.size() < kKeyAt) return std::nullopt;
    const auto key_word = load_little_endian<std::uint32_t>(&bytes[kKeySizeAt]);
    const std::uint32_t key_size = key_word & ~kHasRank;
    const bool has_rank = key_word != key_size;
    const auto value_size = load_little_endian<std::uint32_t>(&bytes[kValueSizeAt]);
    const bool is_deletion = value_size == kDeletion;
    const std::size_t size = padded(key_size, is_deletion ? 0 : value_size, has_rank);
    if (size > bytes.size()) return std::nullopt;
    Row row{.key = as_text(bytes.subspan(kKeyAt, key_size)),
            .origin = {load_little_endian<std::uint64_t>(&bytes[kOriginAt])}};
    if (!is_deletion) row.value = as_text(bytes.subspan(kKeyAt + key_size, value_size));
    if (has_rank) row.rank = load_little_endian<Rank>(&bytes[size - sizeof(Rank)]);
    // The lowest rank is never stored, and `change_bytes` relies on that.
    if (has_rank && row.rank == kLowestRank) return std::nullopt;
    return row;
}

std::optional<Row> read_checked_change(ByteView bytes) {
    const std::optional<Row> row = read_change(bytes);
    if (!row) return std::nullopt;
    const std::uint32_t crc = codec::crc32c(bytes.first(change_bytes(*row)).subspan(kKeySizeAt));
    return crc == load_little_endian<std::uint32_t>(bytes.data()) ? row : std::nullopt;
}

}  // namespace dlog::tablefile
