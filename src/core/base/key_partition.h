/// Maps a record key to its partition.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace dlog {

/// MurmurHash2 with the seed that Kafka's Java client uses
/// (org.apache.kafka.common.utils.Utils.murmur2).
[[nodiscard]] std::uint32_t murmur2(ByteView bytes);

/// Returns the key's partition, as Kafka's Java client computes it. Tables with a PRIMARY KEY look
/// up a row only in that partition. `partition_count` must be positive.
[[nodiscard]] std::int32_t partition_for_key(ByteView key, std::int32_t partition_count);

/// The prefix of the `_error` column for a record that is not in its key's partition.
inline constexpr std::string_view kWrongPartitionError = "the key belongs in partition ";

}  // namespace dlog
