/// Drives a partition's commit index: it assigns and replicates timestamps, moves old entries to
/// files, and finds cuts (docs/decisions/0040-commit-timestamps.md).
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/bytes.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "partition/partition_types.h"
#include "port/disk.h"
#include "port/task.h"
#include "storage/fwd.h"
#include "storage/timestamps/commit_index.h"
#include "storage/timestamps/cut.h"

namespace dlog::partition {

class HybridClock;
struct PartitionState;

/// Every cut lists and pushes the partition's open transactions, so leaders accept no more.
inline constexpr std::size_t kOpenTransactionsMax = 10'000;

/// Owned by one core. Invariant: the index ends at the log end whenever the event loop turns.
class CommitTimes {
  public:
    explicit CommitTimes(PartitionState& state);
    CommitTimes(const CommitTimes&) = delete;
    CommitTimes& operator=(const CommitTimes&) = delete;
    ~CommitTimes();

    [[nodiscard]] const storage::CommitIndex& index() const { return index_; }
    [[nodiscard]] HybridClock& clock() const { return clock_; }

    /// Leader only: makes the log final up to `time`, which must come from a node's clock. Returns
    /// once all batches up to `time` are committed and no leader can append another. Errors:
    /// kNotLeader, kTimedOut, kClosed, kStorageFull, kStorageFailed.
    [[nodiscard]] port::Task<Result<void>> advance_to(HybridTime time, Instant deadline);
    /// Returns the cut at `time` (see storage::CutFinder). An unreadable file counts as a gap,
    /// unless another replica has its entries. A cut that ends before the local entries needs
    /// tiered storage, and can fail with kRemoteFailed.
    [[nodiscard]] port::Task<Result<storage::CutResult>> find_cut(HybridTime time);
    /// True if the log has no marker for the transaction, committed or not.
    [[nodiscard]] bool is_open(const storage::TransactionStart& transaction) const;
    /// The producer of each open transaction, by the transaction's first offset.
    [[nodiscard]] const std::map<Offset, ProducerId>& open_transactions() const;
    /// True if every offset from `start` on is known to belong to an open transaction.
    [[nodiscard]] bool has_only_open_transactions_from(Offset start) const;

    /// The GC threshold. A cut has the latest record of each key if its stable offset is at least
    /// this. It rises before compaction removes a record, so check it after a read. It never
    /// exceeds the last stable offset.
    [[nodiscard]] Offset compacted_end() const;
    /// True if compaction may have left other records at `offset` in another copy of the log. A mix
    /// of two copies could have a record without its tombstone, or without its abort marker.
    [[nodiscard]] bool may_differ_elsewhere(Offset offset) const;
    /// Raises the GC threshold. Call it before the checkpoint that commits a segment swap.
    void compacted(Offset end);
    /// Raises the GC threshold to that of another log, in the event loop turn in which its
    /// compacted batches are appended here.
    void inherit_compacted_end(Offset end);
    /// Expired tombstones and end markers before this offset may be missing from the log.
    [[nodiscard]] Offset purged_end() const;
    /// Raises `purged_end`. Call it before such batches are swapped in, or appended from a leader.
    void purged(Offset end);

    /// Returns a page of limited size that ends at or before the high watermark, as `from` must.
    /// The page starts after `from` if the earlier entries are deleted or unreadable.
    [[nodiscard]] port::Task<Result<storage::CommitPage>> read_index(Offset from);
    /// Encodes the first page of the committed range [from, to), for a replica whose file is
    /// corrupt. Returns nullopt if this replica cannot read it either.
    [[nodiscard]] port::Task<std::optional<Buffer>> export_page(Offset from, Offset to);

    // The partition's Raft replica calls the functions below.

    /// Encodes the entries of the batches in [from, to), for a follower. Empty if they all have the
    /// timestamp 0. Returns nullopt if the entries are not in memory; `read_entries` has them then.
    [[nodiscard]] std::optional<std::string> entries_now(Offset from, Offset to) const;
    /// Entries that cannot be read become a gap. So do those beyond a size limit, which the
    /// follower then requests as a refill, unless `may_end_early`.
    [[nodiscard]] port::Task<std::string> read_entries(Offset from, Offset to, bool may_end_early);
    /// Call after `append_replicated`, in the same event loop turn, with the leader's entries.
    void replicated(ByteView entries);
    /// Narrows the gaps before `end` with the leader's entries. Returns true if it made progress.
    bool refill(ByteView entries, Offset end);

    // The partition and its writer call the functions below.

    /// Assigns a timestamp to the batches that the leader has just appended.
    void appended(HybridTime above, bool is_copy);
    /// Call when this replica becomes the leader.
    void lead();
    /// True if the unwritten batches may be written. Otherwise, await `cover` and check again.
    [[nodiscard]] bool is_covered() const;
    [[nodiscard]] port::Task<port::DiskResult<void>> cover() const;
    /// True if the unwritten batches must wait for a checkpoint with their GC threshold.
    [[nodiscard]] bool needs_checkpoint() const { return needs_checkpoint_; }
    /// Moves old entries to files, and drops those of deleted segments. Call it before each
    /// checkpoint. After an error the entries stay in memory.
    [[nodiscard]] port::Task<void> seal();
    /// Reports that a checkpoint with `saved` is durable. Deletes the files that it does not list.
    [[nodiscard]] port::Task<void> checkpointed(const storage::CommitIndex* saved);
    /// Reads the files that end in (from, to], and reports the corrupt ones.
    [[nodiscard]] port::Task<void> scrub(Offset from, Offset to);
    /// Call when the partition has closed.
    void release(bool keeps_files);

  private:
    /// True if the entry of `offset` is only in tiered storage.
    [[nodiscard]] bool is_remote(Offset offset) const;
    [[nodiscard]] port::Task<Result<storage::CutResult>> find_local_cut(HybridTime time);
    [[nodiscard]] port::Task<Result<storage::CutResult>> find_remote_cut(HybridTime time);
    [[nodiscard]] storage::CutResult finish_cut(storage::CutFinder& finder) const;
    /// Like `compacted_end`, but it can exceed the log end.
    [[nodiscard]] Offset highest_compacted_end() const;
    [[nodiscard]] std::string encode_entries(const storage::CommitPage& page) const;
    void report_corrupt(const storage::CommitFile& file);
    [[nodiscard]] std::string path_of(const storage::CommitFile& file) const;
    [[nodiscard]] port::Task<port::DiskResult<void>> write_block(storage::CommitSeal seal);
    /// Returns the sealed entries and transactions from `from` to the end of their file.
    [[nodiscard]] port::Task<std::optional<storage::CommitPage>> read_file(storage::CommitFile file,
                                                                           Offset from);
    /// Like `read_file`, but falls back to another replica, whose page may end earlier.
    [[nodiscard]] port::Task<std::optional<storage::CommitPage>> read_page(storage::CommitFile file,
                                                                           Offset from);

    PartitionState& state_;
    storage::Log& log_;
    storage::CommitIndex& index_;
    HybridClock& clock_;
    /// The number of files in the directory as of the last checkpoint, plus those created since.
    std::size_t file_count_;
    std::set<Offset> corrupt_files_;  ///< The start offsets of those that have been reported.
    bool needs_checkpoint_ = false;
};

/// Extends a recovered index to the log end, with a gap for the batches whose entries were lost.
void recover_commit_index(storage::Log& log, HybridClock& clock);

}  // namespace dlog::partition
