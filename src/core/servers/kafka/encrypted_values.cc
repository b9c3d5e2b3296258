#include "kafka/encrypted_values.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "integrity/sealing/sealer.h"
#include "kafka/gateway.h"
#include "kafka/loop_budget.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "node/value_keys.h"
#include "partition/decode_offload.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "port/time_slice.h"
#include "record/batch.h"

namespace dlog::kafka {

using port::Task;
using protocol::ErrorCode;

namespace {

/// How long a request waits for the nodes to agree on the keys. After that the client retries.
constexpr Duration kAgreementTimeout = seconds(10);

void report(const node::Core& owner, const partition::Partition& partition,
            const sealing::Unreadable& fault) {
    const bool is_unknown = fault.reason == sealing::Unreadable::Reason::kUnknownKey;
    owner.ports.log.error(
        is_unknown
            ? "cannot decrypt a record value: no node has its keyring in the keyrings directory"
            : "an encrypted record value failed its integrity check",
        {{"topic", partition.key().topic},
         {"partition", partition.key().partition},
         {"offset", fault.offset}});
}

sealing::Sealer* sealer_of(const node::Core& owner, const partition::Partition& partition) {
    return owner.part<node::ValueKeys>().find(partition);
}

/// Runs encryption or decryption in the compute pool. Requires `knows_value_keys`.
Task<void> run_sealer_in_pool(
    node::Core* owner, const partition::Partition* partition,
    std::move_only_function<void(sealing::Sealer&, record::ReaderScratch&)> work) {
    DLOG_ASSERT(knows_value_keys(*owner, *partition));
    std::unique_ptr<sealing::Sealer> lent = sealer_of(*owner, *partition)->lend();
    co_await owner->ports.spawn.offload([&] {
        record::ReaderScratch scratch;
        work(*lent, scratch);
    });
    if (auto* const sealer = sealer_of(*owner, *partition)) sealer->take_back(std::move(lent));
}

SealedBatch seal_with(sealing::Sealer& sealer, ByteView batch, sealing::Sealer::Nonce nonce,
                      record::ReaderScratch& scratch) {
    auto sealed = sealer.seal(batch, nonce, scratch);
    if (sealed && sealed->size() > record::kBatchBytesMax)
        sealed = unexpected(record::Error::kTooLarge);
    return {std::move(sealed), sealer.keyring()};
}

/// The relative cost per byte. It includes recompressing the batch at its codec's default level.
std::size_t sealing_weight(const record::BatchHeader& header) {
    return header.compression() == codec::Compression::kGzip ? 256 : 32;
}

bool is_cheap_to_open(ByteView batch, const record::BatchHeader& header,
                      record::ReaderScratch& scratch) {
    const std::size_t fixed = sealing_cost(header, 0);
    return fixed < kLoopBudgetBytes &&
           partition::is_cheap_to_decode(batch, scratch,
                                         (kLoopBudgetBytes - fixed) / sealing_weight(header));
}

Task<std::expected<std::vector<Buffer>, ErrorCode>> open_batches(node::Core* owner,
                                                                 partition::PartitionPtr partition,
                                                                 ByteView batches, bool is_cheap,
                                                                 BusyTime* busy) {
    std::expected<std::vector<Buffer>, sealing::Unreadable> opened;
    const auto open = [&](sealing::Sealer& sealer, record::ReaderScratch& scratch) {
        opened = sealer.open(batches, scratch);
    };
    bool is_second = false;
    while (true) {
        const bool is_ready =
            knows_value_keys(*owner, *partition) || co_await learn_value_keys(owner, partition);
        sealing::Sealer* const sealer = is_ready ? sealer_of(*owner, *partition) : nullptr;
        // This error is retriable, so clients retry.
        if (sealer == nullptr) co_return unexpected(ErrorCode::kNotLeaderOrFollower);
        busy->resume(owner->ports.clock);
        if (is_cheap) {
            open(*sealer, owner->scratch);
        } else {
            co_await run_sealer_in_pool(owner, partition.get(), open);
        }
        busy->pause(owner->ports.clock);
        if (opened) co_return *std::move(opened);
        // The cached keyrings may lack one that a different node has just created.
        const bool is_unknown = opened.error().reason == sealing::Unreadable::Reason::kUnknownKey;
        if (!is_unknown || std::exchange(is_second, true)) {
            report(*owner, *partition, opened.error());
            co_return unexpected(ErrorCode::kKafkaStorageError);
        }
        owner->part<node::ValueKeys>().distrust(*partition);
    }
}

}  // namespace

bool lacks_proofs(const node::Core& owner, const metadata::TopicConfig& config) {
    return config.needs_proofs() && !owner.part<node::ValueKeys>().is_available();
}

bool knows_value_keys(const node::Core& owner, const partition::Partition& partition) {
    return sealer_of(owner, partition) != nullptr;
}

Task<bool> learn_value_keys(node::Core* owner, partition::PartitionPtr partition) {
    return owner->part<node::ValueKeys>().prepare(std::move(partition),
                                                  owner->ports.clock.now() + kAgreementTimeout);
}

std::size_t sealing_cost(const record::BatchHeader& header, std::size_t records_bytes) {
    // The cost of deriving a record's key when it is not cached.
    constexpr std::size_t kRecordCost = 6144;
    return static_cast<std::size_t>(header.record_count) * kRecordCost +
           records_bytes * sealing_weight(header);
}

SealedBatch seal_values(node::Core& owner, const partition::Partition& partition, ByteView batch) {
    sealing::Sealer* const sealer = sealer_of(owner, partition);
    DLOG_ASSERT(sealer != nullptr);
    sealing::Sealer::Nonce nonce;
    fill_random(nonce, owner.ports.entropy);
    return seal_with(*sealer, batch, nonce, owner.scratch);
}

Task<SealedBatch> seal_in_pool(node::Core* owner, const partition::Partition* partition,
                               ByteView batch) {
    sealing::Sealer::Nonce nonce;
    fill_random(nonce, owner->ports.entropy);
    SealedBatch sealed;
    co_await run_sealer_in_pool(owner, partition,
                                [&](sealing::Sealer& sealer, record::ReaderScratch& scratch) {
                                    sealed = seal_with(sealer, batch, nonce, scratch);
                                });
    co_return sealed;
}

bool has_current_keys(const node::Core& owner, const partition::Partition& partition,
                      const SealedBatch& sealed) {
    const sealing::Sealer* const sealer = sealer_of(owner, partition);
    return sealer != nullptr && sealer->keyring() == sealed.keyring;
}

Task<std::expected<Records, ErrorCode>> open_values(node::Core* owner,
                                                    partition::PartitionPtr partition,
                                                    Records records, std::string user,
                                                    BusyTime* busy) {
    partition::ReadResult read;
    for (const port::OutPart& part : records) read.size_bytes += port::size_of(part);
    read.parts = std::move(records);
    const auto stored = co_await node::gather(*owner, std::move(read));
    if (!stored) co_return unexpected(ErrorCode::kKafkaStorageError);
    Records plain;
    record::BatchSplitter splitter(stored->view());
    port::TimeSlice slice;
    while (true) {
        const auto batch = splitter.next();
        if (!batch && batch.error() != record::Error::kTruncated) {
            report(*owner, *partition, {});
            co_return unexpected(ErrorCode::kKafkaStorageError);
        }
        if (!batch || !*batch) co_return plain;
        co_await slice.yield_if_due(owner->ports);
        const ByteView bytes = (*batch)->bytes;
        const bool is_cheap = is_cheap_to_open(bytes, (*batch)->header, owner->scratch);
        guard::MemoryBudget::Hold slot;
        if (!is_cheap) slot = co_await owner->part<Gateway>().compute_slots().take(1, user);
        DLOG_CO_TRY_ASSIGN(auto opened,
                           co_await open_batches(owner, partition, bytes, is_cheap, busy));
        std::ranges::move(opened, std::back_inserter(plain));
    }
}

}  // namespace dlog::kafka
