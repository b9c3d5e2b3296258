/// The remote segment list of one partition: which remote segments hold its offsets. The newest
/// entries are in the list itself, and the others in immutable pages in the object store.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/error.h"
#include "tiers/remote_segment.h"

namespace dlog::tiers {

class FieldReader;
class FieldWriter;

/// The most pages, recent entries and unlisted items of a list together. It keeps a list near 1 MB.
inline constexpr std::size_t kListItemsMax = 6'000;
/// The most entries in a page, and in one request.
inline constexpr std::size_t kPageEntriesMax = 1'000;
inline constexpr std::size_t kPageBytesMax = 256 << 10;

struct PartitionKey {
    TopicId topic;
    PartitionId partition;
    auto operator<=>(const PartitionKey&) const = default;
};

/// Orders the leaders of a partition, also across unclean recoveries.
struct LeaderTerm {
    /// `UncleanRecovery::term` of the leader's Raft group, or kNoEpoch if it never had one.
    LeaderEpoch rescue_term = kNoEpoch;
    LeaderEpoch epoch = kNoEpoch;
    auto operator<=>(const LeaderTerm&) const = default;
};

/// The totals and bounds of consecutive entries. The fields mean what they do in RemoteSegment.
struct Extent {
    Offset start = {};
    Offset end = {};
    std::int64_t segment_count = 0;
    std::uint64_t log_bytes = 0;
    Timestamp max_timestamp = kNoTimestamp;
    Timestamp last_append = kNoTimestamp;
    HybridTime earliest_commit = {};
    HybridTime latest_commit = {};
    std::int64_t record_count = 0;  ///< storage::kNotCounted if that of any entry is.

    /// Adds the entries that directly follow.
    void extend(const Extent& next);
    bool operator==(const Extent&) const = default;
};
[[nodiscard]] Extent extent_of(const RemoteSegment& segment);
[[nodiscard]] Extent extent_of(std::span<const RemoteSegment> segments);

/// A reference to a page, which is always an object of the list's own partition.
struct ListPage {
    ClaimId claim = {};
    Timestamp created = {};
    std::uint64_t random = 0;
    std::uint64_t size_bytes = 0;
    merkle::Hash hash = {};
    /// The entries of the page that count. After a trim or a replacement the object has more.
    Extent extent = {};
    bool operator==(const ListPage&) const = default;
};

/// Objects that have left the list and are not deleted yet: one segment, or the segments of a page
/// in the offset range [from, to).
struct Unlisted {
    std::optional<RemoteSegment> segment = {};
    std::optional<ListPage> page = {};
    Offset from = {};
    Offset to = {};
    bool keeps_page = false;    ///< The page itself is still listed.
    std::int64_t sequence = 0;  ///< The first sequence number of the list without these objects.
    /// Set once a manifest without these objects is in the store.
    Timestamp deletable_at = kNoTimestamp;
    bool operator==(const Unlisted&) const = default;
};

/// The values are stored.
enum class ListState : std::uint8_t {
    kInactive = 0,  ///< Never claimed, or tiering was turned off and all objects are gone.
    kActive = 1,
    kDisabled = 2,  ///< Tiering was turned off, and objects remain.
    kDeleted = 3,   ///< The topic was deleted, and objects remain.
};

/// Names the current state of the topic's Iceberg table. Only the list of partition 0 has one.
struct TablePointer {
    static constexpr std::size_t kBytesMax = 1024;

    /// Raised by each change. It is never reset, because it is part of the table's object names.
    std::int64_t version = 0;
    std::string bytes = {};  ///< Opaque to the list. Empty if the topic has no table.
    bool operator==(const TablePointer&) const = default;
};

/// The pages and then the recent entries cover one range of offsets without a gap. That range ends
/// at `end`, and begins at or before `start`.
struct SegmentList {
    PartitionKey key = {};
    ListState state = ListState::kInactive;
    LeaderTerm leader = {};
    ClaimId claim = {};
    /// Raised by each change of the entries, the start or the state. It is 0 before the first
    /// claim.
    std::int64_t sequence = 0;
    std::int64_t replaced_sequence = 0;  ///< The sequence number of the last replacement.
    /// The number of unclean recoveries of the cluster's metadata at the last claim.
    std::int64_t metadata_recoveries = 0;
    /// The newest sequence number whose manifest is known to be in the store.
    std::int64_t manifest_sequence = 0;
    /// From this time on, all remaining objects of a disabled or deleted list may be deleted.
    Timestamp purge_at = kNoTimestamp;
    Offset start = {};  ///< The partition's log start offset at the last trim.
    Offset end = {};    ///< Never below `start`.
    std::vector<ListPage> pages = {};
    std::vector<RemoteSegment> recent = {};
    std::vector<Unlisted> unlisted = {};  ///< Oldest first. Empty in a manifest.
    TablePointer table = {};              ///< Empty in a manifest. It does not raise `sequence`.

    [[nodiscard]] bool is_empty() const { return pages.empty() && recent.empty(); }
    [[nodiscard]] bool is_retired() const { return state >= ListState::kDisabled; }
    [[nodiscard]] bool needs_manifest() const { return manifest_sequence < sequence; }
    /// The totals of all listed entries. The first of them may have offsets below `start`.
    [[nodiscard]] Extent total() const;
    bool operator==(const SegmentList&) const = default;
};

/// True if each segment begins where the previous one ends.
[[nodiscard]] bool are_consecutive(std::span<const RemoteSegment> segments);

void put_list(std::string& out, const SegmentList& list);
void put_page_reference(std::string& out, const ListPage& page);
void put_table(FieldWriter& fields, const TablePointer& table);
[[nodiscard]] TablePointer take_table(FieldReader& fields);
/// Both remove a value from the front of untrusted bytes. They fail if it is truncated, has an
/// unknown version, or violates an invariant.
[[nodiscard]] storage::Result<SegmentList> take_list(ByteView& in);
[[nodiscard]] storage::Result<ListPage> take_page_reference(ByteView& in);

/// Returns "CLUSTER/TOPIC-ID/PARTITION/pages/CLAIM.CREATED.RANDOM".
[[nodiscard]] std::string page_object_name(const Owner& owner, const ListPage& page);
/// Returns "CLUSTER/iceberg/TOPIC-ID/", beneath which the topic's Iceberg table is stored.
[[nodiscard]] std::string table_prefix(const std::string& cluster_id, TopicId topic);
/// Returns the contents of a page with 1 to kPageEntriesMax consecutive entries, and sets the size,
/// hash and extent of `page`.
[[nodiscard]] std::string encode_page(std::span<const RemoteSegment> segments, ListPage& page);
/// Returns the entries within `page.extent`. Fails unless the bytes have the page's hash and the
/// entries have its totals.
[[nodiscard]] storage::Result<std::vector<RemoteSegment>> decode_page(const ListPage& page,
                                                                      ByteView bytes);

}  // namespace dlog::tiers
