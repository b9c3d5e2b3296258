/// A remote segment: a range of a partition's offsets in an object store. It consists of two
/// objects, the record batches (`.log`) and the segment index (`.meta`). Format:
/// docs/formats/tiered-storage.md.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/hybrid_time.h"
#include "base/ids.h"
#include "base/time.h"
#include "merkle/blake3.h"
#include "storage/error.h"

namespace dlog::tiers {

/// Identifies a leader's right to add to a remote segment list. Later claims are greater.
using ClaimId = StrongId<struct ClaimTag, std::int64_t>;

/// The partition that wrote an object. Only that partition's cluster may delete the object.
struct Owner {
    std::string cluster_id;
    TopicId topic_id;
    PartitionId partition;
    auto operator<=>(const Owner&) const = default;
};

/// True for 1 to 64 letters, digits, "-" and "_", which are safe in an object name.
[[nodiscard]] bool is_valid_cluster_id(std::string_view id);
/// Returns "CLUSTER/TOPIC-ID/PARTITION/". The topic id has 32 hex digits.
[[nodiscard]] std::string object_prefix(const Owner& owner);

/// Names the objects of a remote segment. An id is used for only one upload attempt. It does not
/// include the end offset, which is unknown when a streaming upload begins.
struct SegmentId {
    Owner owner;
    Offset start;  ///< The first offset. The first batch may begin before it.
    ClaimId claim;
    Timestamp created;  ///< When the upload began, which gives the age of an unlisted object.
    std::uint64_t random = 0;
    auto operator<=>(const SegmentId&) const = default;
};

/// Returns "CLUSTER/TOPIC-ID/PARTITION/START.CLAIM.CREATED.RANDOM.log".
[[nodiscard]] std::string log_object_name(const SegmentId& id);
/// Returns the name of the segment index, which ends in ".meta".
[[nodiscard]] std::string index_object_name(const SegmentId& id);
/// The inverse of both functions above. Returns nullopt for any other name.
[[nodiscard]] std::optional<SegmentId> parse_object_name(std::string_view name);

/// An entry of the remote segment list. It covers the offsets [id.start, end).
struct RemoteSegment {
    SegmentId id;
    Offset end;
    std::uint64_t log_bytes = 0;   ///< The size of the `.log` object.
    std::uint64_t meta_bytes = 0;  ///< The size of the `.meta` object.
    /// The size and the hash of the index at the start of the `.meta` object. The index has the
    /// hashes of all other bytes of both objects.
    std::uint64_t index_bytes = 0;
    merkle::Hash index_hash = {};
    Timestamp max_timestamp = kNoTimestamp;  ///< The largest timestamp of a batch.
    Timestamp last_append = kNoTimestamp;    ///< No batch was appended later, by the node's clock.
    /// Bounds of the commit index entries. Both are 0 if the batches have no commit timestamps.
    HybridTime earliest_commit = {};
    HybridTime latest_commit = {};
    /// The number of records that a read_committed consumer gets, or storage::kNotCounted.
    std::int64_t record_count = 0;

    [[nodiscard]] Offset start() const { return id.start; }
    bool operator==(const RemoteSegment&) const = default;
};

/// Appends the encoding of an entry, about 130 bytes.
void put_segment(std::string& out, const RemoteSegment& segment);
/// Removes an entry from the front of `in`. Fails if it is truncated or a field is out of range.
[[nodiscard]] storage::Result<RemoteSegment> take_segment(ByteView& in);

}  // namespace dlog::tiers
