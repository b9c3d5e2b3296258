/// The state machine of a remote segment list. A coordinator applies requests to it, and stores the
/// whole list as one record, so every change is atomic.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tiers/segment_list.h"

namespace dlog::tiers {

/// The values are sent between nodes. Each comment names the request's fields that apply.
enum class ListOperation : std::uint8_t {
    kGet = 0,
    /// `leader`. Gives a later leader a new claim, which fences the previous one.
    kClaim = 1,
    // These five also need the current `claim`.
    kAdd =
        2,  ///< `segments`, which continue the list, and the `sequence` that the sender saw last.
    /// `pages` hold the recent entries, and possibly those of the last page. The list must still
    /// have `sequence`. `segments` are appended first, and are in `pages`.
    kMoveToPages = 3,
    /// Unlists the entries that end after `from`, and appends `segments`. `from` is the start of an
    /// entry, the list's end, or at most the list's start, which then becomes `from`. If it is
    /// inside a page, `pages` holds that page up to `from`. The list must still have `sequence`.
    kReplaceTail = 4,
    /// `from` is the log start offset. `pages` may hold the first page without its expired entries.
    kTrim = 5,
    kDisable = 6,  ///< Unlists everything, because tiering was turned off.
    // These need no claim, because they follow from the committed list or the metadata.
    /// Unlists everything, because the topic no longer exists. If an unclean recovery of the
    /// metadata may have lost the topic, it removes the list instead, and the objects stay.
    kDelete = 7,
    kManifestWritten = 8,  ///< `sequence`
    kCollected = 9,        ///< All objects that were unlisted up to `sequence` are deleted.
    kPurged = 10,          ///< All objects of the retired list with this `sequence` are deleted.
    /// Needs the current `claim`. `table` replaces the version before it.
    kSetTable = 11,
};

struct ListRequest {
    ListOperation operation = ListOperation::kGet;
    PartitionKey key = {};
    LeaderTerm leader = {};
    ClaimId claim = {};
    std::int64_t sequence = 0;
    Offset from = {};
    std::vector<ListPage> pages = {};
    std::vector<RemoteSegment> segments = {};
    TablePointer table = {};
    bool operator==(const ListRequest&) const = default;
};

/// The values up to kUnavailable are sent between nodes.
enum class ListFault : std::uint8_t {
    kFenced = 1,    ///< A later leader has claimed the list.
    kConflict = 2,  ///< The request does not fit the list: a gap, an overlap, or an old sequence.
    kRetired = 3,   ///< The list is not active. A claim succeeds again once its objects are gone.
    kFull = 4,      ///< The list would exceed kListItemsMax.
    kUnavailable = 5,  ///< No coordinator responded. A change may still have been committed.
    kStore = 6,        ///< The object store failed, or an object is missing or corrupt.
};

struct ListContext {
    std::string_view cluster_id;
    Timestamp now;
    Duration delete_delay;
    std::int64_t metadata_recoveries = 0;
};

/// Returns the list after the request. It equals `list` if the request repeats an earlier one, and
/// has sequence 0 if it must be removed. Segments of another owner are never unlisted for deletion.
[[nodiscard]] std::expected<SegmentList, ListFault> apply(SegmentList list,
                                                          const ListRequest& request,
                                                          const ListContext& context);

/// Returns the time from which the list has objects to delete, if it has any.
[[nodiscard]] std::optional<Timestamp> next_collection(const SegmentList& list);

[[nodiscard]] std::string encode_request(const ListRequest& request);
[[nodiscard]] storage::Result<ListRequest> decode_request(ByteView bytes);

}  // namespace dlog::tiers
