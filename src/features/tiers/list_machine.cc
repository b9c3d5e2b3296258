#include "tiers/list_machine.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/result.h"
#include "tiers/segment_fields.h"

namespace dlog::tiers {
namespace {

constexpr std::int64_t kListRequestVersion = 1;

/// Applies one request to a copy of the list, which is discarded after a failure.
class ListChange {
  public:
    using Outcome = std::expected<void, ListFault>;

    ListChange(SegmentList& list, const ListRequest& request, const ListContext& context)
        : list_(list), request_(request), context_(context) {}

    Outcome run() {
        switch (request_.operation) {
            case ListOperation::kGet:
                return {};
            case ListOperation::kClaim:
                return claim();
            case ListOperation::kAdd:
                return add();
            case ListOperation::kMoveToPages:
                return move_to_pages();
            case ListOperation::kReplaceTail:
                return replace_tail();
            case ListOperation::kTrim:
                return trim();
            case ListOperation::kDisable:
                return disable();
            case ListOperation::kDelete:
                return delete_topic();
            case ListOperation::kManifestWritten:
                return manifest_written();
            case ListOperation::kCollected:
                return collected();
            case ListOperation::kPurged:
                return purged();
            case ListOperation::kSetTable:
                return set_table();
        }
        return unexpected(ListFault::kConflict);
    }

  private:
    Outcome claim() {
        if (request_.leader < list_.leader) return unexpected(ListFault::kFenced);
        if (list_.is_retired()) return unexpected(ListFault::kRetired);
        const bool is_active = list_.state == ListState::kActive;
        if (is_active && request_.leader == list_.leader) return {};
        // A new leader alone needs no new manifest.
        if (!is_active) ++list_.sequence;
        list_.state = ListState::kActive;
        list_.leader = request_.leader;
        list_.metadata_recoveries = context_.metadata_recoveries;
        ++list_.claim;
        return {};
    }

    Outcome add() {
        DLOG_TRY(check_claim());
        DLOG_TRY(check_new_objects());
        std::span<const RemoteSegment> added = request_.segments;
        // A delayed request must not list a segment again that a replacement has unlisted.
        if (added.empty() || request_.sequence < list_.replaced_sequence) {
            return unexpected(ListFault::kConflict);
        }
        const auto first = std::ranges::find(list_.recent, added.front());
        for (auto listed = first; listed != list_.recent.end() && !added.empty(); ++listed) {
            if (*listed != added.front()) return unexpected(ListFault::kConflict);
            added = added.subspan(1);
        }
        if (added.empty()) return {};
        ++list_.sequence;
        return append(added);
    }

    Outcome append(std::span<const RemoteSegment> added) {
        if (added.empty()) return check_size();
        const RemoteSegment& next = added.front();
        const bool continues = list_.is_empty()
                                   ? next.start() <= list_.start && list_.start < next.end
                                   : next.start() == list_.end;
        const bool was_unlisted = std::ranges::any_of(
            list_.unlisted, [&](const Unlisted& one) { return one.segment == next; });
        if (!continues || was_unlisted) return unexpected(ListFault::kConflict);
        list_.recent.insert(list_.recent.end(), added.begin(), added.end());
        list_.end = added.back().end;
        return check_size();
    }

    Outcome move_to_pages() {
        DLOG_TRY(check_claim());
        DLOG_TRY(check_new_objects());
        if (request_.sequence != list_.sequence || request_.pages.empty()) {
            return unexpected(ListFault::kConflict);
        }
        if (!request_.segments.empty()) DLOG_TRY(append(request_.segments));
        const Extent before = list_.total();
        ++list_.sequence;
        list_.recent.clear();
        if (!list_.pages.empty() &&
            list_.pages.back().extent.start == request_.pages.front().extent.start) {
            list_.unlisted.push_back({.page = list_.pages.back(), .sequence = list_.sequence});
            list_.pages.pop_back();
        }
        for (const ListPage& page : request_.pages) {
            if (!list_.pages.empty() && list_.pages.back().extent.end != page.extent.start) {
                return unexpected(ListFault::kConflict);
            }
            list_.pages.push_back(page);
        }
        if (list_.total() != before) return unexpected(ListFault::kConflict);
        return check_size();
    }

    Outcome replace_tail() {
        DLOG_TRY(check_claim());
        DLOG_TRY(check_new_objects());
        const Offset from = request_.from;
        if (request_.sequence != list_.sequence) return unexpected(ListFault::kConflict);
        list_.replaced_sequence = ++list_.sequence;
        if (from <= list_.start) {
            unlist(Offset(0), list_.end);
            list_.start = from;
        } else {
            if (ListPage* const page = page_to_narrow();
                page != nullptr && request_.pages.front().extent.start == page->extent.start) {
                narrow(*page, request_.pages.front().extent.end, page->extent.end);
            }
            unlist(from, list_.end);
            if (list_.is_empty() || list_.total().end != from) {
                return unexpected(ListFault::kConflict);
            }
        }
        list_.end = from;
        if (!request_.pages.empty() &&
            (list_.pages.empty() || list_.pages.back().extent.end != from)) {
            return unexpected(ListFault::kConflict);
        }
        return append(request_.segments);
    }

    Outcome trim() {
        DLOG_TRY(check_claim());
        const Offset start = std::max(list_.start, request_.from);
        ListPage* const page = item_count() < kListItemsMax ? page_to_narrow() : nullptr;
        const Extent kept = page == nullptr ? Extent{} : request_.pages.front().extent;
        const bool narrows = page != nullptr && kept.end == page->extent.end && kept.start <= start;
        if (start == list_.start && !narrows) return {};
        ++list_.sequence;
        if (narrows) narrow(*page, page->extent.start, kept.start);
        unlist(Offset(0), start);
        list_.start = start;
        list_.end = std::max(list_.end, start);
        return {};
    }

    /// Returns the listed page of which the request has a reference with fewer entries, or null.
    ListPage* page_to_narrow() {
        if (request_.pages.size() != 1) return nullptr;
        const ListPage& part = request_.pages.front();
        const auto page = std::ranges::find_if(list_.pages, [&](const ListPage& one) {
            return one.hash == part.hash && one.random == part.random &&
                   one.extent.start <= part.extent.start && part.extent.end <= one.extent.end &&
                   part.extent.segment_count < one.extent.segment_count;
        });
        return page == list_.pages.end() ? nullptr : &*page;
    }

    /// Unlists the page's entries in [from, to), which the request's reference to it lacks.
    void narrow(ListPage& page, Offset from, Offset to) {
        list_.unlisted.push_back(
            {.page = page, .from = from, .to = to, .keeps_page = true, .sequence = list_.sequence});
        page.extent = request_.pages.front().extent;
    }

    Outcome disable() {
        if (list_.state == ListState::kDisabled && request_.claim == list_.claim) return {};
        DLOG_TRY(check_claim());
        retire(ListState::kDisabled);
        return {};
    }

    Outcome delete_topic() {
        if (list_.sequence == 0 || list_.state == ListState::kDeleted) return {};
        if (list_.state == ListState::kActive &&
            list_.metadata_recoveries != context_.metadata_recoveries) {
            list_ = {.key = list_.key};
        } else {
            retire(ListState::kDeleted);
        }
        return {};
    }

    Outcome manifest_written() {
        if (request_.sequence > list_.sequence) return unexpected(ListFault::kConflict);
        list_.manifest_sequence = std::max(list_.manifest_sequence, request_.sequence);
        const Timestamp due{context_.now.ms + context_.delete_delay.ms()};
        for (Unlisted& unlisted : list_.unlisted) {
            if (unlisted.sequence <= request_.sequence && unlisted.deletable_at == kNoTimestamp) {
                unlisted.deletable_at = due;
            }
        }
        if (list_.is_retired() && !list_.needs_manifest() && list_.purge_at == kNoTimestamp) {
            list_.purge_at = due;
        }
        return {};
    }

    Outcome collected() {
        std::erase_if(list_.unlisted, [this](const Unlisted& unlisted) {
            return unlisted.sequence <= request_.sequence;
        });
        return {};
    }

    Outcome purged() {
        if (!list_.is_retired() || request_.sequence != list_.sequence || !list_.unlisted.empty()) {
            return unexpected(ListFault::kConflict);
        }
        // A disabled list keeps its claim and sequence, so that its names are never used again.
        if (list_.state == ListState::kDeleted) list_ = {.key = list_.key};
        list_.state = ListState::kInactive;
        list_.purge_at = kNoTimestamp;
        return {};
    }

    Outcome set_table() {
        DLOG_TRY(check_claim());
        if (request_.table == list_.table) return {};
        if (request_.table.version - 1 != list_.table.version || request_.key.partition.value != 0)
            return unexpected(ListFault::kConflict);
        list_.table = request_.table;
        return {};
    }

    void retire(ListState state) {
        list_.table.bytes.clear();
        ++list_.sequence;
        list_.state = state;
        list_.purge_at = kNoTimestamp;
        unlist(Offset(0), list_.end);
        list_.end = list_.start;
    }

    /// Unlists the pages and recent entries that lie wholly within [from, to).
    void unlist(Offset from, Offset to) {
        const auto is_within = [&](const Extent& item) {
            return item.start >= from && item.end <= to;
        };
        for (const ListPage& page : list_.pages) {
            if (!is_within(page.extent)) continue;
            list_.unlisted.push_back({.page = page,
                                      .from = page.extent.start,
                                      .to = page.extent.end,
                                      .sequence = list_.sequence});
        }
        for (const RemoteSegment& segment : list_.recent) {
            if (!is_within(extent_of(segment)) || !is_own(segment)) continue;
            list_.unlisted.push_back({.segment = segment, .sequence = list_.sequence});
        }
        std::erase_if(list_.pages, [&](const ListPage& one) { return is_within(one.extent); });
        std::erase_if(list_.recent, [&](const auto& one) { return is_within(extent_of(one)); });
    }

    Outcome check_claim() const {
        if (request_.claim != list_.claim) return unexpected(ListFault::kFenced);
        if (list_.state != ListState::kActive) return unexpected(ListFault::kRetired);
        return {};
    }

    /// Objects of older claims may be deleted as orphans at any time, so they cannot be listed.
    Outcome check_new_objects() const {
        const auto is_current_page = [&](const ListPage& page) {
            return page.claim == list_.claim;
        };
        const bool are_current =
            (request_.operation != ListOperation::kMoveToPages ||
             std::ranges::all_of(request_.pages, is_current_page)) &&
            std::ranges::all_of(request_.segments, [&](const RemoteSegment& segment) {
                return !is_own(segment) || segment.id.claim == list_.claim;
            });
        if (are_current && are_consecutive(request_.segments)) return {};
        return unexpected(ListFault::kConflict);
    }

    Outcome check_size() const {
        if (item_count() > kListItemsMax) return unexpected(ListFault::kFull);
        return {};
    }

    std::size_t item_count() const {
        return list_.pages.size() + list_.recent.size() + list_.unlisted.size();
    }

    bool is_own(const RemoteSegment& segment) const {
        const Owner& owner = segment.id.owner;
        return owner.cluster_id == context_.cluster_id &&
               PartitionKey{owner.topic_id, owner.partition} == list_.key;
    }

    SegmentList& list_;
    const ListRequest& request_;
    const ListContext& context_;
};

}  // namespace

std::expected<SegmentList, ListFault> apply(SegmentList list, const ListRequest& request,
                                            const ListContext& context) {
    DLOG_ASSERT(list.key == request.key);
    DLOG_TRY(ListChange(list, request, context).run());
    DLOG_ASSERT(list.start <= list.end && list.is_empty() == (list.start == list.end), list.start,
                list.end);
    return list;
}

std::optional<Timestamp> next_collection(const SegmentList& list) {
    if (list.is_retired() && list.needs_manifest()) return Timestamp{0};
    const Timestamp due =
        list.unlisted.empty() ? list.purge_at : list.unlisted.front().deletable_at;
    return due == kNoTimestamp ? std::nullopt : std::optional(due);
}

std::string encode_request(const ListRequest& request) {
    std::string out;
    FieldWriter fields(out);
    fields.number(kListRequestVersion);
    fields.number(std::to_underlying(request.operation));
    fields.key(request.key);
    fields.term(request.leader);
    fields.number(request.claim.value);
    fields.number(request.sequence);
    fields.number(request.from.value);
    fields.size(request.pages.size());
    fields.size(request.segments.size());
    for (const ListPage& page : request.pages) put_page_reference(out, page);
    for (const RemoteSegment& segment : request.segments) put_segment(out, segment);
    if (request.operation == ListOperation::kSetTable) put_table(fields, request.table);
    return out;
}

storage::Result<ListRequest> decode_request(ByteView bytes) {
    ListRequest request;
    FieldReader fields(bytes);
    fields.require(fields.number() == kListRequestVersion, storage::Error::kBadVersion);
    request.operation =
        static_cast<ListOperation>(fields.number(std::to_underlying(ListOperation::kSetTable)));
    request.key = fields.key();
    request.leader = fields.term();
    request.claim.value = fields.number();
    request.sequence = fields.number();
    request.from.value = fields.number();
    const std::size_t pages = fields.size(kListItemsMax);
    const std::size_t segments = fields.size(kListItemsMax);
    DLOG_TRY(fields.result());
    while (request.pages.size() < pages) {
        DLOG_TRY_ASSIGN(request.pages.emplace_back(), take_page_reference(bytes));
    }
    while (request.segments.size() < segments) {
        DLOG_TRY_ASSIGN(request.segments.emplace_back(), take_segment(bytes));
    }
    if (request.operation == ListOperation::kSetTable) {
        request.table = take_table(fields);
        fields.require(request.table.version > 0);
    }
    DLOG_TRY(fields.result());
    if (!bytes.empty()) return unexpected(storage::Error::kBadLength);
    return request;
}

}  // namespace dlog::tiers
