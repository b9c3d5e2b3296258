/// Records from other nodes: where a topic spreads them, and where the files here are damaged.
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
#include "peers/call_error.h"
#include "port/task.h"

namespace dlog::replicas {
class Replica;
}

namespace dlog::node {
struct Core;
}

namespace dlog::control {

/// An answer holds no more, but for a single batch that is larger.
inline constexpr std::uint32_t kRecordsCallBytes = 8 << 20;

/// A range of committed records to ask another node for.
struct RecordRange {
    Offset first;
    Offset next;
    /// Under which the last of them was written.
    LeaderEpoch last_epoch;
    std::size_t max_bytes = 0;
};

/// `node`'s batches from the one that holds the first of them on; nothing when it has it not, or
/// does not answer.
[[nodiscard]] port::Task<std::optional<Buffer>> ask_for_records(node::Core& core, NodeId node,
                                                                partition::PartitionKey key,
                                                                RecordRange range);

/// The other side.
[[nodiscard]] port::Task<std::expected<Buffer, peers::CallError>> answer_records_call(
    node::Core& core, Buffer body);

/// Belongs to one core.
class OtherReplicas final : public partition::RecordSource {
  public:
    explicit OtherReplicas(node::Core& core) : core_(core) {}

    [[nodiscard]] port::Task<std::optional<Buffer>> records(partition::PartitionKey key,
                                                            Offset from, Offset next,
                                                            std::size_t max_bytes) override;

  private:
    using GroupId = consensus::raft::GroupId;
    [[nodiscard]] std::vector<NodeId> most_likely_first(const replicas::Replica& replica) const;

    node::Core& core_;
    /// The node that had the last records asked for: most likely it has the next ones too.
    std::map<GroupId, NodeId> found_at_;
};

}  // namespace dlog::control
