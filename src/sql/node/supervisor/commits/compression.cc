#include "supervisor/commits/compression.h"

#include <cstddef>
#include <utility>

#include "record/builder.h"

namespace dlog::supervisor {

namespace {

constexpr std::size_t kCompressedCommitBytesMin = 64 << 10;
/// On JSON records, zstd's default level 3 is slower and saves only one percent more.
constexpr int kCommitZstdLevel = 1;

bool is_compressible(const node::Core& core, const CommitBatch& batch) {
    const node::TopicView* const topic = core.view->find(batch.destination.topic);
    // Compression must not change whether the topic's size limits accept the batch.
    return topic != nullptr && batch.bytes.size() <= topic->limits.batch_bytes_max &&
           batch.bytes.size() <= topic->limits.decompressed_bytes_max &&
           topic->config.compression_type == metadata::CompressionType::kProducer &&
           !topic->config.encrypts_values;
}

}  // namespace

port::Task<void> compress_batches(node::Core* core, std::vector<CommitBatch*> batches) {
    std::size_t bytes = 0;
    for (const CommitBatch* const batch : batches) bytes += batch->bytes.size();
    if (bytes < kCompressedCommitBytesMin) co_return;
    std::erase_if(batches, [&](const auto* batch) { return !is_compressible(*core, *batch); });
    if (batches.empty()) co_return;
    std::vector<record::Result<Buffer>> compressed;
    const auto compress_next = [&] {
        record::ReaderScratch scratch;
        compressed.push_back(record::recompress(batches[compressed.size()]->bytes.view(),
                                                codec::Compression::kZstd, kCommitZstdLevel,
                                                scratch));
        return compressed.size() < batches.size();
    };
    co_await core->ports.spawn.offload_steps(compress_next);
    for (std::size_t i = 0; i < batches.size(); ++i) {
        if (compressed[i] && compressed[i]->size() < batches[i]->bytes.size()) {
            batches[i]->bytes = *std::move(compressed[i]);
        }
    }
}

}  // namespace dlog::supervisor
