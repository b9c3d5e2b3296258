#include "codec/java_limits.h"

#include <cstddef>
#include <cstdint>

namespace dlog::codec {

namespace {

// The flags of an LZ4 frame (its format description, "Frame Descriptor").
constexpr unsigned kLz4DictionaryId = 1U << 0;
constexpr unsigned kLz4Reserved = 1U << 1;
constexpr unsigned kLz4ContentSize = 1U << 3;
constexpr unsigned kLz4BlockChecksums = 1U << 4;
constexpr unsigned kLz4IndependentBlocks = 1U << 5;

/// Kafka's Lz4BlockInputStream requires independent blocks, no dictionary, and no block with empty
/// output, which it would treat as the end of the stream.
bool is_plain_lz4(ByteView frame) {
    constexpr std::size_t kFlagsAt = 4;
    constexpr std::size_t kHeaderBytes = 7;
    constexpr std::uint32_t kIsStored = 1U << 31;
    if (frame.size() < kHeaderBytes) return false;
    const unsigned flags = frame[kFlagsAt];
    if ((flags & (kLz4DictionaryId | kLz4Reserved)) != 0) return false;
    if ((flags & kLz4IndependentBlocks) == 0) return false;
    const std::size_t trailer_bytes = (flags & kLz4BlockChecksums) != 0 ? 4 : 0;
    std::size_t at = kHeaderBytes + ((flags & kLz4ContentSize) != 0 ? 8 : 0);
    while (frame.size() >= at + sizeof(std::uint32_t)) {
        const auto word = load_little_endian<std::uint32_t>(frame.data() + at);
        if (word == 0) return true;
        at += sizeof word;
        const std::size_t size = word & ~kIsStored;
        if (size == 0 || size > frame.size() - at) return false;
        // The only compressed block with empty output is a single zero token.
        if (word == 1 && frame[at] == 0) return false;
        at += size + trailer_bytes;
    }
    return false;
}

}  // namespace

bool is_readable_by_java(Compression compression, ByteView compressed) {
    return compression != Compression::kLz4 || is_plain_lz4(compressed);
}

}  // namespace dlog::codec
