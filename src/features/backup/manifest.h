/// A manifest lists everything that belongs to one backup. docs/formats/backup.md describes it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "backup/error.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "merkle/blake3.h"
#include "record/batch.h"
#include "storage/timestamps/cut.h"
#include "transfer/catalog.h"
#include "transfer/group_offsets.h"
#include "transfer/merkle_trees.h"
#include "transfer/topics.h"

namespace dlog::backup {

inline constexpr std::size_t kManifestBytesMax = std::size_t{256} << 20;
/// Every file in a manifest is under this directory, in the subdirectory of the backup that wrote
/// it.
inline constexpr std::string_view kDataDir = "data/";

/// A file in a backup. It is immutable once it is visible under its name.
struct File {
    std::string name;
    std::uint64_t size_bytes = 0;
    merkle::Hash hash{};
    auto operator<=>(const File&) const = default;
};

/// A file with the Merkle leaf hashes of the deleted records in [first, end).
struct LeafFile {
    File file;
    Offset first;
    Offset end;
    bool operator==(const LeafFile&) const = default;
};

/// A file with the commit index of the offsets in [first, end).
struct IndexFile {
    File file;
    Offset first;
    Offset end;
    /// The timestamp of the last entry.
    HybridTime latest;
    bool operator==(const IndexFile&) const = default;
};

/// A partition at one timestamp. A transaction that is open at `end` had committed by then, unless
/// it is excluded.
struct Cut {
    HybridTime time;
    Offset end;
    /// No transaction that is open at `end` begins before this offset.
    Offset first_open = {};
    std::vector<storage::TransactionStart> excluded = {};
    /// In a backup's own cut: the commit timestamps of the other transactions that are open.
    std::vector<storage::CommitTransaction> committed = {};
    /// In a backup's own cut of a sequence: its furthest value beyond the cut (sequences.h).
    std::optional<std::int64_t> later_value = {};
    bool operator==(const Cut&) const = default;
};

/// Enough of a batch's header to recognise the batch in a log.
struct BatchMark {
    Offset first;
    Offset end;
    std::uint32_t crc = 0;
    std::int32_t record_count = 0;
    LeaderEpoch epoch;

    [[nodiscard]] static BatchMark of(const record::BatchHeader& header);
    bool operator==(const BatchMark&) const = default;
};

/// A summary of the batches in a segment.
struct Contents {
    Offset first = kNoOffset;
    /// Includes transaction markers and records of aborted transactions.
    std::int64_t record_count = 0;
    Timestamp time_max = kNoTimestamp;
    bool has_transactions = false;
    BatchMark last = {};

    void add(const record::BatchHeader& header);
    [[nodiscard]] Offset end() const { return last.end; }
    bool operator==(const Contents&) const = default;
};

struct Segment {
    File file;
    Contents contents;
    /// For a verified topic, the Merkle leaves of the offsets that have no record in this segment.
    std::vector<LeafFile> leaves = {};
    /// Compaction may have removed records from this segment that records before this offset
    /// supersede. It is unset until a backup with a snapshot has saved the whole partition.
    std::optional<Offset> compacted_end = {};
    bool operator==(const Segment&) const = default;
};

struct SavedPartition {
    std::int32_t number = 0;
    /// The first segment may have records before `start`. They are not restored.
    Offset start;
    Offset end;
    /// The start time of the last backup that saved this partition completely, and the end offset
    /// that it reached. In a finished backup they equal `Manifest::started_at` and `end`.
    Timestamp caught_up_at;
    Offset caught_up_end;
    /// Sorted by offset. The segments do not overlap.
    std::vector<Segment> segments = {};
    /// For a verified topic, the Merkle leaves of all offsets before `start`.
    std::vector<LeafFile> early_leaves = {};
    std::optional<transfer::SignedTree> tree = {};
    /// Set if the partition ends at the cut of a snapshot.
    std::optional<Cut> cut = {};
    /// Contiguous. With a cut, the files reach `end`, unless the source has lost all entries.
    std::vector<IndexFile> index = {};

    [[nodiscard]] std::vector<const File*> files() const;
    bool operator==(const SavedPartition&) const = default;
};

struct SavedTopic {
    transfer::TopicDefinition definition;
    /// Sorted by partition number. A single-node backup omits the partitions that the node does not
    /// host.
    std::vector<SavedPartition> partitions = {};
    /// The definitions up to the snapshot (history.h).
    transfer::TopicHistory history = {};
    bool operator==(const SavedTopic&) const = default;
};

struct Manifest {
    /// Ids sort by the start time of their backups.
    std::string id;
    Timestamp started_at;
    /// The completion time of the backup, or the last heartbeat of an unfinished one.
    Timestamp written_at;
    /// The timestamp of the partitions' cuts, or 0 if the source has no snapshots.
    HybridTime snapshot_time = {};
    std::string cluster_id;
    /// The requested scope, such as "cluster", "node 2", "topics a,b" or "cluster without c".
    std::string scope;
    /// True if the backup was created with --full, and so shares no file with an earlier finished
    /// backup.
    bool is_full = false;
    /// True if no transaction is committed in one saved partition and open in another.
    bool has_whole_transactions = true;
    bool has_secrets = false;
    /// The file that holds the `transfer::ClusterState`.
    std::optional<File> state = {};
    std::vector<SavedTopic> topics = {};
    std::vector<transfer::GroupOffsets> groups = {};
    /// Topics that existed and that saved topics refer to, but that were not selected.
    std::set<std::string> unselected = {};
    /// Selected topics that are missing or lack partitions, because they could not be read, or that
    /// lack records, because they were compacted during the backup.
    /// Contains `kOffsetsTopicName` if the group offsets could not be read.
    std::set<std::string> incomplete = {};
    /// The saved topics that `select_versions` has removed. Not stored.
    std::set<TopicId> invisible_ids = {};

    [[nodiscard]] std::vector<const File*> files() const;
    [[nodiscard]] const SavedTopic* find(std::string_view topic) const;
};

[[nodiscard]] std::string make_id(Timestamp now, std::uint64_t random);
[[nodiscard]] bool is_id(std::string_view text);

[[nodiscard]] std::string manifest_text(const Manifest& manifest);
/// Prepends the two-line checksum header to `body`, which is a JSON object without its opening "{".
[[nodiscard]] std::string with_checksum(std::string_view body);
/// Parses untrusted input. The error message has no subject ("is corrupt: …"), so the caller
/// prepends the file name.
[[nodiscard]] Result<Manifest> parse_manifest(std::string_view text);

}  // namespace dlog::backup
