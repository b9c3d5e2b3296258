/// Maps a group id or transactional id to its coordinator partition.
#pragma once

#include <cstdint>
#include <string_view>

namespace dlog::coordinators {

/// Returns the partition that stores `id` in a coordinator topic with `count` partitions. Uses
/// Java's string hash, as Kafka does.
[[nodiscard]] std::int32_t partition_of(std::string_view id, std::int32_t count);

}  // namespace dlog::coordinators
