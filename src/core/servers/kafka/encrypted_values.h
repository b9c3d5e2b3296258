/// Topics with `encryption=per-key`: values are encrypted right before they are stored, and
/// decrypted when clients read them.
#pragma once

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "base/buffer.h"
#include "kafka/busy_time.h"
#include "metadata/topic_config.h"
#include "partition/partition.h"
#include "port/net.h"
#include "port/task.h"
#include "protocol/error_code.h"
#include "record/batch.h"
#include "record/error.h"

namespace dlog::node {
struct Core;
}

namespace dlog::sealing {
class Keyring;
}

namespace dlog::kafka {

// Call all functions here on the partition's core.

/// True if the topic is verified or encrypted, which this build cannot do. It cannot create such a
/// topic, but another build may have, and a write would then be stored without protection.
[[nodiscard]] bool lacks_proofs(const node::Core& owner, const metadata::TopicConfig& config);

/// False until this node's encryption keys are known to match those on the other nodes; see
/// `learn_value_keys`.
[[nodiscard]] bool knows_value_keys(const node::Core& owner, const partition::Partition& partition);
/// Returns false if a majority of nodes did not agree on the keys in time.
[[nodiscard]] port::Task<bool> learn_value_keys(node::Core* owner,
                                                partition::PartitionPtr partition);

/// Returns the cost of encrypting or decrypting a batch, in the units of the event loop budget,
/// kLoopBudgetBytes.
[[nodiscard]] std::size_t sealing_cost(const record::BatchHeader& header,
                                       std::size_t records_bytes);

struct SealedBatch {
    record::Result<Buffer> batch;
    std::shared_ptr<const sealing::Keyring> keyring;
};

/// Encrypts the values of a validated batch. Requires `knows_value_keys`.
[[nodiscard]] SealedBatch seal_values(node::Core& owner, const partition::Partition& partition,
                                      ByteView batch);
/// Like `seal_values`, but runs in the compute pool. The caller must hold a compute slot.
[[nodiscard]] port::Task<SealedBatch> seal_in_pool(node::Core* owner,
                                                   const partition::Partition* partition,
                                                   ByteView batch);
/// False if a key may have been retired since the batch was encrypted. The batch must then not be
/// appended.
[[nodiscard]] bool has_current_keys(const node::Core& owner, const partition::Partition& partition,
                                    const SealedBatch& sealed);

/// A fetch reads at most this much of an encrypted partition, or one batch.
inline constexpr std::size_t kOpenedBytesMax = 8 << 20;

using Records = std::vector<port::OutPart>;
/// Decrypts records read from the partition. A value whose key was destroyed becomes null.
/// Expensive batches run in the compute pool, charged to `user`. The stopwatch `busy` runs only
/// during decryption.
[[nodiscard]] port::Task<std::expected<Records, protocol::ErrorCode>> open_values(
    node::Core* owner, partition::PartitionPtr partition, Records records, std::string user,
    BusyTime* busy);

}  // namespace dlog::kafka
