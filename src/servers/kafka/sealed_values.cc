#include "kafka/sealed_values.h"

#include <iterator>
#include <utility>

#include "base/assert.h"
#include "base/log.h"
#include "base/random_bytes.h"
#include "base/result.h"
#include "keyrings/keyrings.h"
#include "node/core.h"
#include "node/log_replay.h"
#include "port/clock.h"
#include "port/entropy.h"
#include "record/batch.h"
#include "sealing/sealer.h"

namespace dlog::kafka {

using port::Task;
using protocol::ErrorCode;

namespace {

/// How long a request waits for the nodes to agree. After that the client asks again.
constexpr Duration kAgreementTimeout = seconds(10);

void report(const node::Core& owner, const partition::Partition& partition,
            const sealing::Unreadable& fault) {
    const bool is_unknown = fault.reason == sealing::Unreadable::Reason::kUnknownKey;
    owner.ports.log.error(is_unknown ? "a record's value cannot be decrypted: no node has its "
                                       "keyring, which belongs in the folder keyrings"
                                     : "a record's value is not what was encrypted",
                          {{"topic", partition.key().topic},
                           {"partition", partition.key().partition},
                           {"offset", fault.offset}});
}

}  // namespace

bool knows_value_keys(const node::Core& owner, const partition::Partition& partition) {
    return owner.part<keyrings::Keyrings>().find(partition) != nullptr;
}

Task<bool> learn_value_keys(node::Core* owner, partition::PartitionPtr partition) {
    return owner->part<keyrings::Keyrings>().prepare(std::move(partition),
                                                     owner->ports.clock.now() + kAgreementTimeout);
}

record::Result<void> seal_values(node::Core& owner, const partition::Partition& partition,
                                 Buffer& batch) {
    sealing::Sealer* const sealer = owner.part<keyrings::Keyrings>().find(partition);
    DLOG_ASSERT(sealer != nullptr);
    sealing::Sealer::Nonce nonce;
    fill_random(nonce, owner.ports.entropy);
    DLOG_TRY_ASSIGN(Buffer sealed, sealer->seal(batch.view(), nonce, owner.scratch));
    if (sealed.size() > record::kBatchBytesMost) return unexpected(record::Error::kTooLarge);
    batch = std::move(sealed);
    return {};
}

Task<std::expected<Records, ErrorCode>> open_values(node::Core* owner,
                                                    partition::PartitionPtr partition,
                                                    Records records) {
    partition::ReadResult read;
    for (const port::OutPart& part : records) read.size_bytes += port::size_of(part);
    read.parts = std::move(records);
    const auto stored = co_await node::gather(*owner, std::move(read));
    if (!stored) co_return unexpected(ErrorCode::kKafkaStorageError);
    bool is_second = false;
    while (true) {
        const bool is_ready =
            knows_value_keys(*owner, *partition) || co_await learn_value_keys(owner, partition);
        sealing::Sealer* const sealer =
            is_ready ? owner->part<keyrings::Keyrings>().find(*partition) : nullptr;
        // Retriable, so clients ask again.
        if (sealer == nullptr) co_return unexpected(ErrorCode::kNotLeaderOrFollower);
        auto opened = sealer->open(stored->view(), owner->scratch);
        if (opened) {
            co_return Records(std::make_move_iterator(opened->begin()),
                              std::make_move_iterator(opened->end()));
        }
        // Another node may have begun a keyring since the last look.
        const bool is_unknown = opened.error().reason == sealing::Unreadable::Reason::kUnknownKey;
        if (!is_unknown || std::exchange(is_second, true)) {
            report(*owner, *partition, opened.error());
            co_return unexpected(ErrorCode::kKafkaStorageError);
        }
        owner->part<keyrings::Keyrings>().distrust(*partition);
    }
}

}  // namespace dlog::kafka
