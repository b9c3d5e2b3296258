/// Fuzzes blocks and chunks: a reader stays in bounds, and a chunk that it accepts keeps every bit
/// when it is encoded again.
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/assert.h"
#include "telemetry/tsblock/block.h"
#include "telemetry/tsblock/chunk.h"

using namespace dlog;
using namespace dlog::tsblock;

namespace {

/// A longer input could decompress to more entries than the fuzzer has memory for.
constexpr std::size_t kBlockBytesMax = 1024;

void check_round_trip(const Columns& samples) {
    Bytes chunk;
    encode_chunk(samples, 0, samples.times_ms.size(), chunk);
    Columns decoded;
    const bool is_valid = decode_chunk(chunk, decoded);
    DLOG_ASSERT(is_valid && decoded.times_ms == samples.times_ms &&
                decoded.delta_ids == samples.delta_ids);
    // Unlike a comparison of floats, this covers NaNs and the sign of zero.
    Bytes again;
    encode_chunk(decoded, 0, decoded.times_ms.size(), again);
    DLOG_ASSERT(again == chunk);
}

void read_pages(ByteView block, PageType type) {
    static PageReader reader;
    const auto pages = find_pages(block, type, {INT64_MIN, INT64_MAX});
    for (const Page& page : pages.value_or(std::vector<Page>())) {
        for (const Entry& entry : reader.open(page).value_or(std::span<const Entry>()))
            if (const Columns* const samples = reader.read(entry)) check_round_trip(*samples);
    }
}

}  // namespace

/// The input is read both as a block and as a chunk, because few mutations survive decompression.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    if (Columns samples; decode_chunk({data, size}, samples)) check_round_trip(samples);
    if (size > kBlockBytesMax) return 0;
    read_pages({data, size}, PageType::kSeries);
    read_pages({data, size}, PageType::kLabels);
    return 0;
}
