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
#include "base/ids.h"
#include "base/time.h"
#include "proof/blake3.h"
#include "record/batch.h"
#include "transfer/group_offsets.h"
#include "transfer/topics.h"
#include "transfer/trees.h"

namespace dlog::backup {

inline constexpr std::int64_t kFormatVersion = 1;
inline constexpr std::size_t kManifestBytesMax = std::size_t{256} << 20;
/// Every file that a manifest lists lies below this folder, in that of the backup that wrote it.
inline constexpr std::string_view kDataFolder = "data/";
inline constexpr char kGroupOffsetsTopic[] = "__consumer_offsets";

/// A file never changes once it has its name.
struct File {
    std::string name;
    std::uint64_t size_bytes = 0;
    proof::Hash hash{};
    auto operator<=>(const File&) const = default;
};

/// Merkle leaves of deleted records in [first, end).
struct LeafFile {
    File file;
    Offset first;
    Offset end;
    bool operator==(const LeafFile&) const = default;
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
    /// Markers and records of aborted transactions count too.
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
    /// For a verified topic, these cover the offsets that have no record in this segment.
    std::vector<LeafFile> leaves = {};
    bool operator==(const Segment&) const = default;
};

struct SavedPartition {
    std::int32_t number = 0;
    /// The first segment may have records before `start`. They are not restored.
    Offset start;
    Offset end;
    /// The last backup that caught up with the partition began at `caught_up_at`, and saved it up
    /// to `caught_up_end`. In a finished backup they equal `Manifest::started_at` and `end`.
    Timestamp caught_up_at;
    Offset caught_up_end;
    /// Sorted by offset. The segments do not overlap.
    std::vector<Segment> segments = {};
    /// For a verified topic, these cover every offset before `start`.
    std::vector<LeafFile> early_leaves = {};
    std::optional<transfer::SignedTree> tree = {};

    [[nodiscard]] std::vector<const File*> files() const;
    bool operator==(const SavedPartition&) const = default;
};

struct SavedTopic {
    transfer::TopicDefinition definition;
    /// Sorted by number. The backup of a node lacks the partitions that the node does not hold.
    std::vector<SavedPartition> partitions = {};
    bool operator==(const SavedTopic&) const = default;
};

struct Manifest {
    /// Ids sort by the time at which their backups began.
    std::string id;
    Timestamp started_at;
    /// The end of the backup, or the last sign of life of an unfinished one.
    Timestamp written_at;
    std::string cluster_id;
    /// Says what was asked for: "cluster", "node 2", "topics a,b", "cluster without c".
    std::string scope;
    /// It was made with --full, and shares no file with a finished backup before it.
    bool is_full = false;
    /// No transaction is committed in one saved partition and open in another.
    bool has_whole_transactions = true;
    bool has_secrets = false;
    /// Holds a `transfer::ClusterState`.
    std::optional<File> state = {};
    std::vector<SavedTopic> topics = {};
    std::vector<transfer::GroupOffsets> groups = {};
    /// Topics that existed and that saved topics refer to, but that were not selected.
    std::set<std::string> unselected = {};
    /// Selected topics that are missing or lack partitions, because they could not be read.
    /// `kGroupOffsetsTopic` stands for `groups`.
    std::set<std::string> incomplete = {};

    [[nodiscard]] std::vector<const File*> files() const;
    [[nodiscard]] const SavedTopic* find(std::string_view topic) const;
};

[[nodiscard]] std::string make_id(Timestamp now, std::uint64_t random);
[[nodiscard]] bool is_id(std::string_view text);

[[nodiscard]] std::string manifest_text(const Manifest& manifest);
/// Puts the two lines with the checksum before `body`, which is a JSON object without its "{".
[[nodiscard]] std::string with_checksum(std::string_view body);
/// The text may be hostile. The error's text lacks its subject: "is damaged: …".
[[nodiscard]] Result<Manifest> parse_manifest(std::string_view text);

}  // namespace dlog::backup
