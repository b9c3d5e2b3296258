/// Fuzzes packs: the unpacker stays in bounds, and each batch that it returns has a record.
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/assert.h"
#include "codec/compression.h"
#include "telemetry/promql/packs/unpacker.h"

using namespace dlog;
using namespace dlog::packs;

namespace {

void read_all(const Bytes& bytes) {
    // A small pack can hold many samples.
    int steps_left = 1000;
    auto cursor = unpack(std::make_shared<const Bytes>(bytes),
                         {.is_cancelled = [&] { return --steps_left < 0; }});
    while (cursor) {
        const auto records = (*cursor)->next();
        if (!records || *records == nullptr) return;
        DLOG_ASSERT(!(*records)->all().empty());
    }
}

}  // namespace

/// The input is also read as the verbatim records, because few mutations survive decompression.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    read_all({data, data + size});
    const Bytes block = tsblock::BlockWriter().finish();
    Bytes verbatim;
    if (codec::compress(codec::Compression::kZstd, {data, size}, 1, verbatim))
        read_all(encode_pack({{.source_id = "", .read_id = "", .end = 1}, block, verbatim}));
    return 0;
}
