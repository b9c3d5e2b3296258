/// For tests: an owned byte string.
#pragma once

#include <cstdint>
#include <vector>

namespace dlog::codec {

using Bytes = std::vector<std::uint8_t>;

}  // namespace dlog::codec
