/// Chooses the partition of a record that does not specify one.
#pragma once

#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "base/hash_ranges.h"
#include "base/random.h"

namespace dlog::client {

/// CRC-32 as in zlib: crc32("123456789") is 0xCBF43926.
[[nodiscard]] std::uint32_t crc32(ByteView bytes);

/// 32-bit FNV-1a. If its value is negative as a signed number, the sign is removed, as in Sarama's
/// and librdkafka's partitioners.
[[nodiscard]] std::uint32_t positive_fnv1a(ByteView bytes);

/// Partitions records without a key: uses one partition until it has received `batch_bytes`, then
/// switches (KIP-480, KIP-794). Use one object per topic.
class StickyPartitioner {
  public:
    StickyPartitioner(std::uint64_t seed, std::size_t batch_bytes)
        : random_(seed), batch_bytes_(batch_bytes) {}

    /// `record_bytes` is the size that the record adds to its batch.
    [[nodiscard]] std::int32_t next(std::size_t record_bytes, std::int32_t partition_count);

  private:
    Random random_;
    std::size_t batch_bytes_;
    std::size_t sent_bytes_ = 0;
    std::int32_t partition_ = -1;
};

/// Partitioning strategies. The names follow librdkafka's `partitioner` property where possible.
enum class Partitioning : std::uint8_t {
    kMurmur2,           ///< Kafka's Java client: murmur2 of the key; sticky without one.
    kMurmur2Random,     ///< murmur2_random: murmur2 of the key; at random without one.
    kConsistent,        ///< consistent: CRC-32 of the key; no key counts as empty.
    kConsistentRandom,  ///< consistent_random: CRC-32; at random when the key is missing or empty.
    kFnv1a,             ///< fnv1a: FNV-1a of the key; no key counts as empty.
    kFnv1aRandom,       ///< fnv1a_random: at random without a key.
    kRoundRobin,        ///< Each partition in turn; the key is ignored.
    kSticky,            ///< Sticky; the key is ignored.
    kRandom,            ///< At random; the key is ignored.
};

/// Returns the key's partition under the hash of `partitioning`, or nullopt if that uses no hash.
/// `partition_count` must be positive.
[[nodiscard]] std::optional<std::int32_t> hashed_partition(Partitioning partitioning, ByteView key,
                                                           std::int32_t partition_count);

/// Chooses partitions for the records of one topic.
class Partitioner {
  public:
    Partitioner(Partitioning partitioning, std::uint64_t seed, std::size_t batch_bytes)
        : partitioning_(partitioning), random_(seed), sticky_(random_.next(), batch_bytes) {}

    [[nodiscard]] std::int32_t next(const std::optional<ByteView>& key, std::size_t record_bytes,
                                    std::int32_t partition_count);
    /// For a topic with partitioning=range, where the key's hash overrides the strategy.
    [[nodiscard]] std::int32_t next(const std::optional<ByteView>& key, std::size_t record_bytes,
                                    const HashRanges& ranges);

  private:
    const Partitioning partitioning_;
    Random random_;
    StickyPartitioner sticky_;
    std::int32_t turn_ = -1;
};

}  // namespace dlog::client
