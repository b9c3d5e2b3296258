/// Fuzzes the layout of a topic with partitioning=range. A layout that parses must keep its text,
/// route each key to a partition that accepts it, and stay valid through every change.
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "base/hash_ranges.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const dlog::ByteView bytes(data, size);
    const auto ranges = dlog::HashRanges::parse(dlog::as_text(bytes));
    if (!ranges) return 0;
    DLOG_ASSERT(ranges->text() == dlog::as_text(bytes));
    const std::int32_t partition = ranges->route(bytes);
    DLOG_ASSERT(ranges->at(partition).contains(dlog::range_hash(bytes)));
    DLOG_ASSERT(!ranges->at(partition).is_sealed() && !ranges->is_pending(partition));
    (void)ranges->parents_of(partition);
    DLOG_ASSERT(!ranges->held([](std::int32_t) { return dlog::Offset(0); }).front());
    if (const auto split = ranges->replacing(std::vector{partition})) {
        DLOG_ASSERT(split->route(bytes) == partition);
        const auto done = split->sealed_at(std::vector{std::pair(partition, dlog::Offset(7))});
        DLOG_ASSERT(done && done->route(bytes) >= ranges->size());
        DLOG_ASSERT(dlog::HashRanges::parse(done->text()) == done);
    }
    DLOG_ASSERT(ranges->promoted(ranges->size()).has_value());
    return 0;
}
