/// A partition's commit index: the timestamp of each batch, and the commit timestamp of each
/// transaction (docs/decisions/0040-commit-timestamps.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "storage/aborted_transactions.h"
#include "storage/error.h"
#include "storage/timestamps/commit_page.h"

namespace dlog::storage {

/// A file with the sealed entries of [start, end).
struct CommitFile {
    Offset start;
    Offset end;
    HybridTime latest;  ///< No entry of the file is later.
    std::uint64_t size_bytes = 0;
    /// The file must not grow, because the log was truncated into it or it is corrupt.
    bool is_closed = false;
    bool operator==(const CommitFile&) const = default;
};

/// Decodes the part of `bytes` that `file` describes. Fails if it is corrupt or too short.
[[nodiscard]] Result<CommitPage> decode_listed_file(const CommitFile& file, ByteView bytes);

/// A block to write at `position` of `file`, which is described as it will be afterwards.
struct CommitSeal {
    CommitFile file;
    std::uint64_t position = 0;
    Buffer block;
};

/// The recent entries are in memory and in the log's checkpoint. Older ones are sealed into files,
/// of which only a list is in memory. Owned by the partition's core.
///
/// Invariants: the files and the recent page are contiguous; every entry is a true statement about
/// the timestamps that the leader assigned; entries that await a refill are not sealed.
class CommitIndex {
  public:
    /// Sealing starts at this many recent entries, and leaves `kKeptEntries` for followers.
    static constexpr std::size_t kSealEntries = 512;
    static constexpr std::size_t kKeptEntries = 64;

    CommitIndex() = default;
    /// The index of a log whose batches in [start, end) have the timestamp 0.
    CommitIndex(Offset start, Offset end);
    /// An index that consists of `recent`, and has nothing to refill.
    explicit CommitIndex(CommitPage recent);

    [[nodiscard]] Offset start() const { return files_.empty() ? recent_.start : files_[0].start; }
    [[nodiscard]] Offset end() const { return recent_.end(); }
    /// No batch has a later timestamp.
    [[nodiscard]] HybridTime latest() const;
    [[nodiscard]] const CommitPage& recent() const { return recent_; }
    [[nodiscard]] const std::vector<CommitFile>& files() const { return files_; }

    /// The GC threshold: compaction, of this log or of the one that it was copied from, may have
    /// removed records that records before this offset supersede. It can exceed `end()`.
    [[nodiscard]] Offset compacted_end() const { return compacted_end_; }
    void set_compacted_end(Offset end) { compacted_end_ = end; }
    /// Compaction, of this log or of the one that it was copied from, may have removed expired
    /// tombstones and end markers before this offset. It can exceed `end()`.
    [[nodiscard]] Offset purged_end() const { return purged_end_; }
    void set_purged_end(Offset end) { purged_end_ = end; }
    /// False while a checkpoint needs no section for the index.
    [[nodiscard]] bool is_used() const {
        return latest() > HybridTime{} || compacted_end_ > Offset{} || purged_end_ > Offset{};
    }

    /// Extends the index to `entry.end`.
    void add(const CommitEntry& entry);
    /// Call before `add` covers the marker.
    void add_transaction(const EndedTransaction& ended);
    /// Extends the index to `end` with the leader's entries. A part that they do not cover becomes
    /// a gap up to `latest`, unless that is 0.
    void add_replicated(const CommitPage& leader, Offset end, HybridTime latest);
    void truncate_end(Offset end);
    /// Drops whole files and entries before `start`. The last entry stays.
    void truncate_start(Offset start);

    /// Returns the start of the gaps that the leader may be able to fill.
    [[nodiscard]] std::optional<Offset> refill_start() const;
    /// Narrows gaps with the leader's entries for the same batches. Returns false and changes
    /// nothing unless they cover `refill_start()`.
    bool refill(const CommitPage& leader);
    /// Makes the gaps permanent, because this replica is the leader.
    void abandon_refill() { refill_start_ = refill_end_ = {}; }

    /// Returns a lower bound for the batches that no checkpoint covers, or kHybridTimeMax.
    [[nodiscard]] HybridTime earliest_unsaved() const { return earliest_unsaved_; }
    /// Reports that a durable checkpoint has the index up to `end`.
    void saved(Offset end);

    /// Returns at most `entries_max` recent entries of [from, to), with their transactions.
    /// `first_open` is the start of the oldest open transaction.
    [[nodiscard]] CommitPage recent_page(Offset from, Offset to, std::size_t entries_max,
                                         std::optional<Offset> first_open) const;

    /// Plans to move old entries before `limit` to a file. `first_open` is the start of the oldest
    /// open transaction. Returns nullopt if there are too few.
    [[nodiscard]] std::optional<CommitSeal> plan_seal(Offset limit,
                                                      std::optional<Offset> first_open) const;
    /// Reports that the planned block is durable. The index must not have been truncated meanwhile.
    void sealed(const CommitFile& file);
    /// Directs later blocks to a new file.
    void close_last_file() { files_.back().is_closed = true; }

    /// The section of the checkpoint.
    [[nodiscard]] std::string encode() const;
    [[nodiscard]] static Result<CommitIndex> decode(ByteView bytes);

  private:
    std::vector<CommitFile> files_;
    CommitPage recent_;
    /// The gaps that await a refill are in this range, which is empty if there are none.
    Offset refill_start_;
    Offset refill_end_;
    Offset compacted_end_;
    Offset purged_end_;
    Offset saved_end_;
    HybridTime earliest_unsaved_ = kHybridTimeMax;
};

}  // namespace dlog::storage
