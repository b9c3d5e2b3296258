#include "client/producer/batch_queue.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "codec/crc32c.h"
#include "record/batch.h"
#include "record/reader.h"

namespace dlog::client {

void number_batch(MutableBytes batch, const ProducerIdentity& identity,
                  std::int32_t base_sequence) {
    DLOG_ASSERT(batch.size() >= record::kBatchHeaderSize, batch.size());
    store_big_endian(batch.data() + record::kProducerIdAt, identity.id.value);
    store_big_endian(batch.data() + record::kProducerEpochAt, identity.epoch.value);
    store_big_endian(batch.data() + record::kBaseSequenceAt, base_sequence);
    const std::uint32_t crc = codec::crc32c(batch.subspan(record::kCrcCoversFrom));
    store_big_endian(batch.data() + record::kCrcAt, crc);
}

std::map<std::int32_t, PendingBatchPtr> reroute_batch(PendingBatch& batch, const HashRanges& ranges,
                                                      std::uint64_t random) {
    if (batch.bytes.empty()) {
        auto built = batch.builder.build();
        DLOG_ASSERT(built.has_value());  // The batch has at least one record, and was built here.
        batch.bytes = *std::move(built);
    }
    record::ReaderScratch scratch;
    scratch.decompressed_bytes_max = INT32_MAX;
    auto reader = record::BatchReader::open(batch.bytes.view(), scratch);
    DLOG_ASSERT(reader.has_value());
    const record::BatchSpec spec{.compression = reader->header().compression(),
                                 .is_transactional = reader->header().is_transactional()};
    const std::int32_t keyless = ranges.writable()[random % ranges.writable().size()];
    std::map<std::int32_t, PendingBatchPtr> parts;
    std::vector<record::RecordHeader> headers;
    for (const std::uint64_t tag : batch.tags) {
        record::Record one;
        const bool is_read = reader->next(one).value_or(false);
        DLOG_ASSERT(is_read);
        PendingBatchPtr& part = parts[one.key ? ranges.route(*one.key) : keyless];
        if (part == nullptr) {
            part = std::make_unique<PendingBatch>(spec);
            part->created_at = batch.created_at;
            part->is_sealed = true;
            part->origin = std::exchange(batch.origin, nullptr);
            part->memory_bytes = std::exchange(batch.memory_bytes, 0);
        }
        headers.clear();
        while (one.headers.count() > 0) headers.push_back(one.headers.next());
        part->builder.append(one.timestamp, one.key, one.value, headers);
        part->tags.push_back(tag);
    }
    return parts;
}

void BatchQueue::put_back(PendingBatchPtr batch) {
    const auto place =
        std::find_if(waiting.begin(), waiting.end(),
                     [&](const PendingBatchPtr& other) { return other->number > batch->number; });
    waiting.insert(place, std::move(batch));
}

}  // namespace dlog::client
