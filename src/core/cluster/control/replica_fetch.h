/// Fetches records from other replicas, for record-level replication and for repairing corrupt
/// local files.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <map>
#include <optional>
#include <vector>

#include "base/buffer.h"
#include "base/ids.h"
#include "consensus/raft/journal.h"
#include "partition/partition_types.h"
#include "partition/record_source.h"
#include "port/task.h"
#include "replicas/peers/call_error.h"

namespace dlog::replicas {
class Replica;
}

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// The maximum size of a response. A single larger batch is still returned whole.
inline constexpr std::uint32_t kRecordsCallBytes = 8 << 20;

/// A range of committed records to fetch from another node.
struct RecordRange {
    Offset first;
    Offset next;
    /// The leader epoch of the last record in the range.
    LeaderEpoch last_epoch = {};
    std::size_t max_bytes = 0;
    bool wants_times = false;  ///< Fetch a page of the commit index instead of the batches.
};

/// Fetches batches from `node`, starting with the one that contains the first offset of the range.
/// Returns nullopt if the node lacks that batch or does not respond.
[[nodiscard]] port::Task<std::optional<Buffer>> fetch_from_replica(node::Core& core, NodeId node,
                                                                   partition::PartitionKey key,
                                                                   RecordRange range);

/// Handles the RPC that `fetch_from_replica` sends.
[[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer_records_call(
    node::Core& core, Buffer body);

/// Owned by one core.
class ReplicaFetcher final : public partition::RecordSource {
  public:
    explicit ReplicaFetcher(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<std::optional<Buffer>> records(partition::PartitionKey key,
                                                            Offset from, Offset next,
                                                            std::size_t max_bytes) override;
    [[nodiscard]] port::Task<std::optional<Buffer>> commit_page(partition::PartitionKey key,
                                                                Offset from, Offset next) override;

  private:
    /// Tries the other replicas in turn. It sets the range's `last_epoch`.
    [[nodiscard]] port::Task<std::optional<Buffer>> fetch(partition::PartitionKey key,
                                                          RecordRange range);
    using GroupId = consensus::raft::GroupId;
    [[nodiscard]] std::vector<NodeId> most_likely_first(const replicas::Replica& replica) const;

    node::Core& core_;
    /// For each partition, the node that served the last fetch. It most likely has the next records
    /// too.
    std::map<GroupId, NodeId> found_at_;
};

}  // namespace dlog::control
