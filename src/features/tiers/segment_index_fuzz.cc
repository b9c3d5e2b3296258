/// Fuzzes the decoders with a list entry, followed by its `.meta` and `.log` objects. Hashes are
/// not checked, because the owner of a recovered segment can compute them for any bytes.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/assert.h"
#include "tiers/segment_index.h"

using namespace dlog;
using namespace dlog::tiers;

namespace {

ByteView part_of(ByteView object, std::uint64_t position, std::size_t size) {
    object = object.subspan(std::min(position, object.size()));
    return object.first(std::min(size, object.size()));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    ByteView in(data, size);
    (void)parse_object_name(as_text(in));
    const auto segment = take_segment(in);
    if (!segment) return 0;
    DLOG_ASSERT(parse_object_name(log_object_name(segment->id)) == segment->id);
    std::string entry;
    put_segment(entry, *segment);
    ByteView again = as_bytes(entry);
    DLOG_ASSERT(take_segment(again) == segment && again.empty());

    const auto index = decode_index(*segment, part_of(in, 0, segment->index_bytes));
    if (!index) return 0;
    const std::string encoded = encode_index(*index, segment->start(), segment->end);
    DLOG_ASSERT(decode_index(*segment, as_bytes(encoded)) == index);
    (void)index->aborted_in(segment->start(), segment->end);
    for (const Section& section : index->sections) {
        (void)decode_commit_page(section,
                                 part_of(in, section.range.position, section.range.size_bytes));
    }
    const ByteView log = part_of(in, segment->meta_bytes, segment->log_bytes);
    for (std::size_t number = 0; number < index->chunks.size(); ++number) {
        const Chunk& chunk = index->chunks[number];
        DLOG_ASSERT(index->find_chunk(chunk.end - 1) == number);
        const ByteView batches = part_of(log, chunk.range.position, chunk.range.size_bytes);
        if (!check_batches(*index, number, batches)) continue;
        (void)index->count_committed(batches, segment->start(), segment->end);
    }
    return 0;
}
