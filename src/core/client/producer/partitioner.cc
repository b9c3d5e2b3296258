#include "client/producer/partitioner.h"

#include <array>

#include "base/assert.h"
#include "base/key_partition.h"

namespace dlog::client {

namespace {

/// The CRC lookup table for the reflected IEEE 802.3 polynomial.
constexpr std::array<std::uint32_t, 256> make_crc_table() {
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t byte = 0; byte < 256; ++byte) {
        std::uint32_t rest = byte;
        for (int bit = 0; bit < 8; ++bit) rest = (rest >> 1) ^ ((rest & 1U) * 0xedb88320U);
        table[byte] = rest;
    }
    return table;
}
constexpr std::array<std::uint32_t, 256> kCrcTable = make_crc_table();

}  // namespace

std::uint32_t crc32(ByteView bytes) {
    std::uint32_t crc = 0xffffffffU;
    for (const std::uint8_t byte : bytes) crc = kCrcTable[(crc ^ byte) & 0xffU] ^ (crc >> 8);
    return crc ^ 0xffffffffU;
}

std::uint32_t positive_fnv1a(ByteView bytes) {
    std::uint32_t hash = 2166136261U;
    for (const std::uint8_t byte : bytes) hash = (hash ^ byte) * 16777619U;
    return (hash & 0x80000000U) != 0 ? 0U - hash : hash;
}

std::int32_t StickyPartitioner::next(std::size_t record_bytes, std::int32_t partition_count) {
    DLOG_ASSERT(partition_count > 0, partition_count);
    const bool is_full = sent_bytes_ + record_bytes > batch_bytes_;
    if (partition_ < 0 || partition_ >= partition_count || is_full) {
        const auto count = static_cast<std::uint64_t>(partition_count);
        const auto before = partition_;
        partition_ = static_cast<std::int32_t>(random_.below(count));
        if (partition_ == before) partition_ = (partition_ + 1) % partition_count;
        sent_bytes_ = 0;
    }
    sent_bytes_ += record_bytes;
    return partition_;
}

std::optional<std::int32_t> hashed_partition(Partitioning partitioning, ByteView key,
                                             std::int32_t partition_count) {
    DLOG_ASSERT(partition_count > 0, partition_count);
    const auto count = static_cast<std::uint32_t>(partition_count);
    switch (partitioning) {
        case Partitioning::kMurmur2:
        case Partitioning::kMurmur2Random:
            return partition_for_key(key, partition_count);
        case Partitioning::kConsistent:
        case Partitioning::kConsistentRandom:
            return static_cast<std::int32_t>(crc32(key) % count);
        case Partitioning::kFnv1a:
        case Partitioning::kFnv1aRandom:
            return static_cast<std::int32_t>(positive_fnv1a(key) % count);
        case Partitioning::kRoundRobin:
        case Partitioning::kSticky:
        case Partitioning::kRandom:
            return std::nullopt;
    }
    DLOG_UNREACHABLE();
}

std::int32_t Partitioner::next(const std::optional<ByteView>& key, std::size_t record_bytes,
                               std::int32_t partition_count) {
    DLOG_ASSERT(partition_count > 0, partition_count);
    switch (partitioning_) {
        case Partitioning::kMurmur2:
            if (!key) return sticky_.next(record_bytes, partition_count);
            break;
        case Partitioning::kSticky:
            return sticky_.next(record_bytes, partition_count);
        case Partitioning::kRoundRobin:
            turn_ = (turn_ + 1) % partition_count;
            return turn_;
        case Partitioning::kMurmur2Random:
        case Partitioning::kFnv1aRandom:
        case Partitioning::kConsistentRandom:
        case Partitioning::kRandom: {
            const bool is_keyless =
                !key || (partitioning_ == Partitioning::kConsistentRandom && key->empty());
            if (!is_keyless && partitioning_ != Partitioning::kRandom) break;
            return static_cast<std::int32_t>(
                random_.below(static_cast<std::uint64_t>(partition_count)));
        }
        case Partitioning::kConsistent:
        case Partitioning::kFnv1a:
            break;
    }
    const auto hashed = hashed_partition(partitioning_, key.value_or(ByteView()), partition_count);
    DLOG_ASSERT(hashed.has_value());
    return *hashed;
}

std::int32_t Partitioner::next(const std::optional<ByteView>& key, std::size_t record_bytes,
                               const HashRanges& ranges) {
    if (key) return ranges.route(*key);
    const auto count = static_cast<std::int32_t>(ranges.writable().size());
    return ranges.writable()[static_cast<std::size_t>(next(key, record_bytes, count))];
}

}  // namespace dlog::client
