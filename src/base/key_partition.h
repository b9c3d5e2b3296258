/// The partition that a record's key belongs in.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace dlog {

/// MurmurHash2 with the seed that Kafka's Java client uses
/// (org.apache.kafka.common.utils.Utils.murmur2).
[[nodiscard]] std::uint32_t murmur2(ByteView bytes);

/// The partition of a key, as Kafka's Java client chooses it. Tables with a PRIMARY KEY look for a
/// row only there. `partition_count` > 0.
[[nodiscard]] std::int32_t partition_for_key(ByteView key, std::int32_t partition_count);

/// The column `_error` begins so for a record that lies in another partition than its key's.
inline constexpr std::string_view kWrongPartitionError = "the key belongs in partition ";

}  // namespace dlog
