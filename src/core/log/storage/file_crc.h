/// The position and coverage of the checksum in index, checkpoint and marker files.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "codec/crc32c.h"

namespace dlog::storage {

/// The position of a little-endian CRC-32C that covers the whole file except its own four bytes.
inline constexpr std::size_t kCrcAt = 8;

/// `file` must be long enough to contain the checksum.
[[nodiscard]] inline std::uint32_t file_crc(ByteView file) {
    const std::uint32_t before = codec::crc32c(file.first(kCrcAt));
    return codec::extend_crc32c(before, file.subspan(kCrcAt + 4));
}

}  // namespace dlog::storage
