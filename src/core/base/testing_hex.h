/// Hex decoding for test vectors.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "base/hex.h"

namespace dlog {

/// The inverse of `hex`.
[[nodiscard]] inline std::vector<std::uint8_t> bytes_of_hex(std::string_view text) {
    std::vector<std::uint8_t> bytes;
    for (std::size_t i = 0; i + 1 < text.size(); i += 2) {
        bytes.push_back(
            static_cast<std::uint8_t>(hex_value(text[i]) * 16 + hex_value(text[i + 1])));
    }
    return bytes;
}

}  // namespace dlog
