/// A partition's side of tiered storage (KIP-405): what the tier manager needs to know about the
/// local log, and reads of the offsets that are only in the tier.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/buffer.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_types.h"
#include "partition/remote_log.h"
#include "port/task.h"
#include "storage/aborted_transactions.h"
#include "storage/fwd.h"
#include "storage/segment.h"

namespace dlog::partition {

struct PartitionState;

/// Owned by one core. The offsets in [log start, local log start) are remote-only.
///
/// The tier manager drives a tiered partition through three calls of `Partition`:
/// - `keep_from(Holder::kTier, end)` on every replica, once the records before `end` are listed and
///   in this node's store. `apply_retention` then drops local segments by local.retention.*.
/// - `delete_records(start)` on the leader, for retention.ms and retention.bytes.
/// - `delete_records(local_log_start_offset())` after tiering was turned off with
///   remote.log.delete.on.disable. The partition never does that by itself, because its settings
///   may be stale. Until then it applies no retention.
class TieredLog {
  public:
    explicit TieredLog(PartitionState& state);

    /// True if the tier manager applies retention: remote.storage.enable or remote.source is set.
    [[nodiscard]] bool is_managed() const;
    /// False for a topic that is not tiered, and for a read-only one, which follows another
    /// cluster's objects and uploads nothing before its promotion.
    [[nodiscard]] bool is_writable() const;
    /// True if some offsets are remote-only. This does not depend on the settings.
    [[nodiscard]] bool has_remote_range() const;
    /// The records before this offset may be uploaded: they are below the last stable offset, and
    /// synced here and on a write quorum, also under write.caching. It can decrease.
    [[nodiscard]] Offset uploadable_end() const;
    /// The records from the log start to this offset are known to be in the tier. It is 0 if none
    /// are, and may be too low after a restart.
    [[nodiscard]] Offset uploaded_end() const;
    /// Reports the end of the remote segment list, once it is known to match this log. It is used
    /// for ListOffsets and for new replicas, and does not allow local retention to drop anything.
    void set_listed_end(Offset end) { listed_end_ = end; }
    /// Retention must not move the log start past this offset, which the ledger still needs.
    [[nodiscard]] Offset protected_from() const;
    /// The local segments, oldest first, valid until the caller suspends. The last one is active
    /// and may be empty. The first ones may begin before the local log start offset.
    [[nodiscard]] std::span<const storage::Segment> segments() const;
    /// The aborted transactions with a record or their marker in [from, to). It is complete if
    /// `from` is at or after the local log start offset and `to` at most the last stable offset.
    [[nodiscard]] std::vector<storage::AbortedTransaction> aborted_in(Offset from, Offset to) const;
    /// The end of this replica's last completed compaction round. It survives a restart.
    [[nodiscard]] Offset cleaned_to() const;

    /// Increases when a background read ends, which also signals `Partition::progress`.
    [[nodiscard]] std::uint64_t downloads() const { return downloads_; }

    // The partition's Raft replica and its components call the functions below.

    /// The base offset of the last local segment before which local retention may drop everything,
    /// or 0. A new replica need not copy earlier segments.
    [[nodiscard]] Offset install_start() const;
    /// Encodes the state of the log at `start`, a segment's base offset, for a follower that
    /// restarts there (`Partition::reset_to`). Returns nullopt if the log no longer has `start`,
    /// or, with an error in the node's log, if it is too large.
    [[nodiscard]] port::Task<std::optional<Buffer>> install_state(Offset start);

    /// Reads from the tier. `request.from` must be below `uploaded_end()`.
    [[nodiscard]] port::Task<Result<ReadResult>> read(ReadRequest request);
    [[nodiscard]] std::optional<std::int64_t> count_committed(Offset from, Offset to) const;
    // These call their counterparts in RemoteLog, and validate the results.
    [[nodiscard]] port::Task<Result<std::optional<RemoteScan>>> find_time(Timestamp time,
                                                                          Offset from, Offset to);
    [[nodiscard]] port::Task<Result<Timestamp>> max_timestamp(Offset from, Offset to);
    [[nodiscard]] port::Task<Result<Offset>> find_commit_time(HybridTime time, Offset from,
                                                              Offset to);
    /// The page starts at `from`.
    [[nodiscard]] port::Task<Result<storage::CommitPage>> read_index(Offset from);

  private:
    [[nodiscard]] Result<RemoteLog*> remote();
    [[nodiscard]] Error failure_at(Offset offset) const;
    [[nodiscard]] port::Task<Result<RemoteBatches>> download(Offset from, std::size_t max_bytes);
    [[nodiscard]] port::Task<void> download_in_background(Offset from, std::size_t max_bytes);
    [[nodiscard]] Result<ReadResult> serve(const ReadRequest& request,
                                           const Result<RemoteBatches>& remote) const;

    PartitionState& state_;
    storage::Log& log_;
    Offset listed_end_;
    std::uint64_t downloads_ = 0;
    bool has_reported_no_tier_ = false;
};

}  // namespace dlog::partition
