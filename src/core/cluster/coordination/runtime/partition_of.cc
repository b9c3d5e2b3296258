#include "coordination/runtime/partition_of.h"

#include "base/assert.h"
#include "base/utf8.h"

namespace dlog::coordinators {

namespace {

/// Java's String.hashCode, computed over UTF-16 code units. Invalid UTF-8 counts as U+FFFD.
std::int32_t java_hash(std::string_view text) {
    std::uint32_t hash = 0;
    while (!text.empty()) {
        char32_t point = take_character(text).code;
        if (point == kNoCharacter) point = kReplacement;
        if (point < 0x10000) {
            hash = hash * 31 + static_cast<std::uint32_t>(point);
            continue;
        }
        const auto high = static_cast<std::uint32_t>(0xD800 + ((point - 0x10000) >> 10));
        const auto low = static_cast<std::uint32_t>(0xDC00 + ((point - 0x10000) & 0x3FF));
        hash = (hash * 31 + high) * 31 + low;
    }
    return static_cast<std::int32_t>(hash);
}

}  // namespace

std::int32_t partition_of(std::string_view id, std::int32_t count) {
    DLOG_ASSERT(count > 0, count);
    return (java_hash(id) & INT32_MAX) % count;
}

}  // namespace dlog::coordinators
