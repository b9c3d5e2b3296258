/// Errors from decoding Raft messages and journal files.
#pragma once

#include <cstdint>
#include <expected>

namespace dlog::consensus {

enum class Error : std::uint8_t {
    kMalformed,           ///< The input is truncated or inconsistent.
    kUnsupportedVersion,  ///< Written in another format.
    kCorrupt,             ///< The file is corrupt on disk.
};

template <class T>
using Result = std::expected<T, Error>;

}  // namespace dlog::consensus
