/// The checkpoint log is the topic `__checkpoints`, whose entries are the checkpoints signed for
/// the cluster's other logs. Its Merkle tree uses SHA-256 (RFC 6962), for tools that do not support
/// BLAKE3.
#pragma once

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "port/task.h"
#include "proofs/node/ledger/ledger.h"
#include "proofs/node/ledger/signed_head.h"

namespace dlog::ledger {

/// Periodically writes the newest checkpoint of each log on one core to the checkpoint log.
class CheckpointLog {
  public:
    explicit CheckpointLog(node::Core& core) : core_(core) {}
    CheckpointLog(const CheckpointLog&) = delete;
    CheckpointLog& operator=(const CheckpointLog&) = delete;

    /// Queues a log's new checkpoint. The newest one is written within
    /// `proofs.checkpoints.interval.ms`, at most one per log in that interval. A checkpoint with
    /// the same tree and key as the last is skipped.
    void note(const Ledger& ledger, SignedHeadPtr head);
    /// Stops tracking the logs of a deleted topic. Their queued checkpoints are still written.
    void forget(TopicId topic);
    /// Returns the number of tracked logs.
    [[nodiscard]] std::size_t log_count() const { return logs_.size(); }

  private:
    struct Log {
        SignedHeadPtr written;
        SignedHeadPtr waiting;
        Instant next;
    };
    using Logs = std::map<std::pair<TopicId, PartitionId>, Log>;

    [[nodiscard]] bool is_over(const Logs::value_type& log) const;
    static port::Task<void> run(CheckpointLog* self);
    [[nodiscard]] port::Task<bool> write(std::vector<SignedHeadPtr> heads);

    node::Core& core_;
    /// `run` holds iterators to the logs that have a queued checkpoint, so no other function may
    /// erase those.
    Logs logs_;
    bool is_running_ = false;
};

/// Returns the checkpoint log entries that a tile (a block of up to 256 leaves) covers, in the
/// format of `merkle/tiles.h`.
[[nodiscard]] port::Task<Result<std::vector<std::uint8_t>>> read_entries(node::Core& core,
                                                                         LedgerPtr ledger,
                                                                         merkle::TileId tile);

}  // namespace dlog::ledger
