/// Partitioners choose the partition of a record that specifies none. The hash functions match
/// those of other Kafka clients, so a key maps to the same partition in all of them.
#pragma once

#include <cstdint>
#include <string_view>

#include "dlog/record.h"

namespace dlog {

/// The built-in partitioners.
enum class Partitioning : std::uint8_t {
    kMurmur2,           ///< The Java client's default: murmur2 of the key; sticky for a null key.
    kMurmur2Random,     ///< librdkafka's murmur2_random: random for a null key.
    kConsistent,        ///< librdkafka's consistent: CRC-32 of the key; null counts as empty.
    kConsistentRandom,  ///< librdkafka's default: CRC-32; random for a null or empty key.
    kFnv1a,             ///< librdkafka's fnv1a and Sarama's hash; null counts as empty.
    kFnv1aRandom,       ///< librdkafka's fnv1a_random: random for a null key.
    kRoundRobin,        ///< Each partition in turn; the key is ignored.
    kSticky,            ///< One partition until its batch is full (KIP-480); the key is ignored.
    kRandom,            ///< A random partition; the key is ignored.
};

/// A custom partitioner. `choose` runs with the producer's lock held, so it must not call the
/// producer. It runs on the sending thread, or on the client thread if `deliver` had to wait.
class Partitioner {
  public:
    virtual ~Partitioner() = default;
    /// Returns a partition from 0 to partition_count - 1. Otherwise the send fails with
    /// kBadRequest.
    [[nodiscard]] virtual std::int32_t choose(const ProducerRecord& record,
                                              std::int32_t partition_count) = 0;
};

/// Returns the partition that `kMurmur2`, `kConsistent`, `kFnv1a` or their random variants choose
/// for a key, or -1 if `partitioning` ignores keys. `partition_count` must be positive.
[[nodiscard]] std::int32_t partition_of_key(Partitioning partitioning, std::string_view key,
                                            std::int32_t partition_count);

}  // namespace dlog
