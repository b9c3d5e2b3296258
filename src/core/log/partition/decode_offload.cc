#include "partition/decode_offload.h"

#include "record/batch.h"

namespace dlog::partition {

bool is_cheap_to_decode(ByteView batches, record::ReaderScratch& scratch, std::size_t bytes_max) {
    constexpr std::size_t kRecordBytes = 32;
    if (batches.size() > bytes_max) return false;
    std::size_t total = 0;
    record::BatchSplitter splitter(batches);
    while (total <= bytes_max) {
        const auto batch = splitter.next();
        if (!batch || !*batch) return true;
        const record::BatchHeader& header = (*batch)->header;
        if (header.record_count <= 0) continue;
        ByteView records = (*batch)->bytes.subspan(record::kBatchHeaderSize);
        if (header.is_compressed()) {
            const auto plain = codec::decompress_all(scratch.decompressor, header.compression(),
                                                     records, bytes_max - total, scratch.bytes);
            if (!plain) return false;
            records = *plain;
        }
        total += records.size() + static_cast<std::size_t>(header.record_count) * kRecordBytes;
    }
    return false;
}

port::Task<void> run_decoder(Offload offload, record::ReaderScratch* scratch, ByteView batches,
                             std::move_only_function<void(record::ReaderScratch&)> decode) {
    // Hashing a record with many empty headers is much slower than decoding it.
    if (is_cheap_to_decode(batches, *scratch, kDecodedOnLoopBytes / 4)) co_return decode(*scratch);
    co_await offload([&decode] {
        record::ReaderScratch own;
        decode(own);
    });
}

}  // namespace dlog::partition
