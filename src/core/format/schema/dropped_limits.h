/// The number of dropped topics that a cluster keeps for UNDROP (metadata/catalog/sweep.h).
#pragma once

#include <cstddef>

namespace dlog::schema {

inline constexpr std::size_t kDroppedTopicsMax = 100;
inline constexpr std::size_t kDroppedPartitionsMax = 1000;

}  // namespace dlog::schema
