/// Random bytes from a generator: `Random`, or the `Entropy` interface for secrets.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "base/bytes.h"

namespace dlog {

template <class Source>
void fill_random(MutableBytes bytes, Source& source) {
    for (std::size_t at = 0; at < bytes.size(); at += sizeof(std::uint64_t)) {
        const std::uint64_t number = source.next();
        std::memcpy(bytes.data() + at, &number, std::min(sizeof(number), bytes.size() - at));
    }
}

template <std::size_t kSize, class Source>
[[nodiscard]] std::array<std::uint8_t, kSize> random_bytes(Source& source) {
    std::array<std::uint8_t, kSize> bytes;
    fill_random(bytes, source);
    return bytes;
}

}  // namespace dlog
