#include "tiers/node/coordinator/segment_lists.h"

#include <algorithm>
#include <span>

#include "base/assert.h"
#include "base/result.h"
#include "node/core.h"
#include "port/entropy.h"
#include "tiers/node/coordinator/coordinators.h"
#include "tiers/node/coordinator/list_objects.h"

namespace dlog::tiercoordinator {

using port::Task;
using tiers::ListFault;
using tiers::ListOperation;

namespace {

/// Recent entries stay in the coordinator's memory, and are part of every record and manifest, so
/// they move to a page early. The last page is rewritten until it is full.
constexpr std::size_t kRecentEntriesMax = 16;
/// Some changes fail if the list has changed since it was read, for example by a trim.
constexpr int kChangeAttemptsMax = 3;
constexpr std::size_t kCachedEntryBytes = sizeof(tiers::RemoteSegment) + 48;

/// The capacity of each of a core's two caches.
std::size_t list_cache_bytes(const node::Core& core) {
    return std::max<std::size_t>((16 << 20) / core.ports.spawn.core_count(), 2 << 20);
}

Error list_error(ListFault fault) {
    switch (fault) {
        case ListFault::kFenced:
            return {fault, "a newer leader has claimed the remote segment list"};
        case ListFault::kConflict:
            return {fault, "the change does not fit the current remote segment list"};
        case ListFault::kRetired:
            return {fault,
                    "the topic's earlier remote segments are still being deleted; uploads resume "
                    "after that"};
        case ListFault::kFull:
            return {fault,
                    "the remote segment list is full; check that the nodes may delete objects, or "
                    "lower the topic's retention"};
        default:
            return {fault,
                    "the coordinator of the remote segment list is unavailable; check that every "
                    "partition of __tiers has a leader, and read that node's log"};
    }
}

}  // namespace

SegmentLists::SegmentLists(node::Core& core)
    : core_(core),
      coordinators_(std::make_unique<Coordinators>(core)),
      lists_(list_cache_bytes(core)),
      pages_(list_cache_bytes(core)) {}

SegmentLists::~SegmentLists() = default;

Task<void> SegmentLists::stop() {
    interrupt();
    return coordinators_->stop();
}

void SegmentLists::view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) {
    coordinators_->view_changed(deleted_topics);
}

void SegmentLists::leadership_changed(TopicId topic) {
    coordinators_->leadership_changed(topic);
}

std::vector<node::Call> SegmentLists::calls() {
    return {{replicas::kTierListCall, serve_list_call}};
}

tiers::Owner SegmentLists::owner_of(tiers::PartitionKey key) const {
    return {core_.view->state().cluster_id(), key.topic, key.partition};
}

const node::TierSettings& SegmentLists::settings() const {
    static const node::TierSettings defaults;
    return core_.config.tier == nullptr ? defaults : *core_.config.tier;
}

Result<void> SegmentLists::check_store() const {
    if (stopping_.is_raised()) {
        return unexpected(Error{ListFault::kUnavailable, "the node is stopping"});
    }
    if (store_ != nullptr) return {};
    return unexpected(
        Error{ListFault::kStore, "this node has no object store; start it with --tier URL"});
}

ListPtr SegmentLists::cached(tiers::PartitionKey key) {
    const ListPtr* const found = lists_.find(tiers::object_prefix(owner_of(key)));
    return found == nullptr ? nullptr : *found;
}

void SegmentLists::invalidate(tiers::PartitionKey key) {
    lists_.erase(tiers::object_prefix(owner_of(key)));
}

Task<Result<ListPtr>> SegmentLists::send(tiers::ListRequest request) {
    const tiers::PartitionKey key = request.key;
    const bool is_change = request.operation != ListOperation::kGet;
    const ListResponse response = co_await call_coordinator(&core_, std::move(request), &stopping_);
    if (!response) {
        // The change may have been committed, or rejected because the cached list is stale.
        if (is_change) invalidate(key);
        co_return unexpected(list_error(response.error()));
    }
    ByteView bytes = response->view();
    auto decoded = tiers::take_list(bytes);
    if (!decoded || decoded->key != key) co_return unexpected(list_error(ListFault::kUnavailable));
    const auto list = std::make_shared<const tiers::SegmentList>(*std::move(decoded));
    // Responses can overtake each other.
    if (const ListPtr known = cached(key); known == nullptr || known->sequence <= list->sequence) {
        const std::size_t items = 2 + list->pages.size() + list->recent.size();
        lists_.put(tiers::object_prefix(owner_of(key)), list,
                   (items + 2 * list->unlisted.size()) * kCachedEntryBytes);
    }
    co_return list;
}

Task<Result<ListPtr>> SegmentLists::get(tiers::PartitionKey key) {
    return send({.key = key});
}

Task<Result<ListPtr>> SegmentLists::cached_or_current(tiers::PartitionKey key) {
    if (ListPtr list = cached(key)) co_return list;
    co_return co_await get(key);
}

Task<Result<SegmentLists::EntriesPtr>> SegmentLists::load_page(tiers::PartitionKey key,
                                                               tiers::ListPage page) {
    const std::string name = tiers::page_object_name(owner_of(key), page);
    // A cached page may have more entries than `page` refers to, but must not have fewer.
    const EntriesPtr* const found = pages_.find(name);
    if (found != nullptr && (*found)->front().start() <= page.extent.start &&
        (*found)->back().end >= page.extent.end) {
        co_return *found;
    }
    DLOG_CO_TRY(check_store());
    DLOG_CO_TRY_ASSIGN(Entries read, from_store(co_await read_page(store_, owner_of(key), page)));
    const auto entries = std::make_shared<const Entries>(std::move(read));
    pages_.put(name, entries, entries->capacity() * kCachedEntryBytes);
    co_return entries;
}

Task<Result<void>> SegmentLists::visit(ListPtr list, Offset from, Visitor visitor) {
    const auto visit_all = [&](const Entries& entries, Offset start, Offset end) {
        const auto first = std::ranges::upper_bound(entries, start, {}, &tiers::RemoteSegment::end);
        const auto last =
            std::ranges::upper_bound(first, entries.end(), end, {}, &tiers::RemoteSegment::end);
        return std::all_of(first, last, [&](const tiers::RemoteSegment& segment) {
            return visitor(tiers::extent_of(segment), &segment) != Visit::kStop;
        });
    };
    for (const tiers::ListPage& page : list->pages) {
        if (page.extent.end <= from) continue;
        const Visit decision = visitor(page.extent, nullptr);
        if (decision == Visit::kStop) co_return {};
        if (decision == Visit::kNext) continue;
        DLOG_CO_TRY_ASSIGN(const EntriesPtr entries, co_await load_page(list->key, page));
        if (!visit_all(*entries, std::max(from, page.extent.start), page.extent.end)) co_return {};
    }
    visit_all(list->recent, from, list->end);
    co_return {};
}

Task<Result<SegmentLists::Entries>> SegmentLists::entries_of(ListPtr list, Offset from,
                                                             Offset until, std::size_t limit,
                                                             Matcher matches) {
    Entries found;
    const Visitor take = [&](const tiers::Extent& extent, const tiers::RemoteSegment* segment) {
        if (extent.start >= until) return Visit::kStop;
        if (matches != nullptr && !matches(extent)) return Visit::kNext;
        if (segment != nullptr) found.push_back(*segment);
        return found.size() < limit ? Visit::kOpen : Visit::kStop;
    };
    DLOG_CO_TRY(co_await visit(list, from, take));
    co_return found;
}

Task<Result<SegmentLists::Entries>> SegmentLists::search(tiers::PartitionKey key, Offset from,
                                                         Offset until, std::size_t limit,
                                                         Matcher matches) {
    Result<Entries> found;
    if (from >= until || limit == 0) co_return found;
    // The cached list may end too early, or refer to a page that has been replaced and deleted.
    const ListPtr known = cached(key);
    if (known != nullptr) {
        found = co_await entries_of(known, from, until, limit, matches);
        if (found && (found->size() == limit || until <= known->end)) co_return found;
    }
    DLOG_CO_TRY_ASSIGN(const ListPtr list, co_await get(key));
    if (known != nullptr && known->sequence == list->sequence) co_return found;
    co_return co_await entries_of(list, from, until, limit, matches);
}

Task<Result<std::optional<tiers::RemoteSegment>>> SegmentLists::find(tiers::PartitionKey key,
                                                                     Offset offset) {
    DLOG_CO_TRY_ASSIGN(Entries found, co_await search(key, offset, offset + 1, 1));
    if (found.empty()) co_return std::nullopt;
    co_return std::move(found.front());
}

Task<Result<bool>> SegmentLists::is_listed(ListPtr list, tiers::RemoteSegment segment) {
    DLOG_CO_TRY_ASSIGN(const Entries entries,
                       co_await entries_of(list, segment.end - 1, segment.end));
    co_return !entries.empty() && entries.front() == segment;
}

Task<Result<ListPtr>> SegmentLists::claim(tiers::PartitionKey key, tiers::LeaderTerm leader) {
    return send({.operation = ListOperation::kClaim, .key = key, .leader = leader});
}

Task<Result<ListPtr>> SegmentLists::disable(Claim claim) {
    return send({.operation = ListOperation::kDisable, .key = claim.key, .claim = claim.id});
}

Task<Result<ListPtr>> SegmentLists::set_table(Claim claim, tiers::TablePointer table) {
    return send({.operation = ListOperation::kSetTable,
                 .key = claim.key,
                 .claim = claim.id,
                 .table = std::move(table)});
}

Task<Result<ListPtr>> SegmentLists::write_pages(tiers::ListRequest request, Entries entries) {
    const std::size_t page_entries = std::min(settings().page_entries, tiers::kPageEntriesMax);
    for (std::span<const tiers::RemoteSegment> left = entries; !left.empty();) {
        DLOG_CO_TRY(check_store());
        const auto share = left.first(std::min(left.size(), page_entries));
        left = left.subspan(share.size());
        tiers::ListPage page{.claim = request.claim,
                             .created = core_.shard.wall_now(),
                             .random = core_.ports.entropy.next()};
        const Buffer contents = Buffer::copy_of(as_bytes(tiers::encode_page(share, page)));
        const std::string name = tiers::page_object_name(owner_of(request.key), page);
        DLOG_CO_TRY(from_store(co_await store_->put(name, contents)));
        pages_.put(name, std::make_shared<const Entries>(share.begin(), share.end()),
                   share.size() * kCachedEntryBytes);
        request.pages.push_back(page);
    }
    co_return co_await send(std::move(request));
}

Task<Result<ListPtr>> SegmentLists::page_recent(Claim claim, ListPtr list, Entries added) {
    const std::size_t page_entries = std::min(settings().page_entries, tiers::kPageEntriesMax);
    Entries entries = list->recent;
    if (!list->pages.empty() &&
        std::cmp_less(list->pages.back().extent.segment_count, page_entries)) {
        // If the last page cannot be read, a new one follows it, so that uploads continue.
        auto all = co_await entries_of(list, list->pages.back().extent.start, list->end);
        if (all) entries = *std::move(all);
    }
    entries.insert(entries.end(), added.begin(), added.end());
    if (!tiers::are_consecutive(entries)) co_return unexpected(list_error(ListFault::kConflict));
    co_return co_await write_pages({.operation = ListOperation::kMoveToPages,
                                    .key = claim.key,
                                    .claim = claim.id,
                                    .sequence = list->sequence,
                                    .segments = std::move(added)},
                                   std::move(entries));
}

Task<Result<ListPtr>> SegmentLists::move_to_page(Claim claim, ListPtr list) {
    const std::size_t page_entries = std::min(settings().page_entries, tiers::kPageEntriesMax);
    const std::size_t recent_max = std::min(kRecentEntriesMax, page_entries);
    for (int attempt = 1; list->recent.size() >= recent_max; ++attempt) {
        DLOG_CO_TRY_ASSIGN(list, co_await get(claim.key));
        if (list->claim != claim.id) co_return unexpected(list_error(ListFault::kFenced));
        if (list->recent.size() < recent_max) break;
        auto moved = co_await page_recent(claim, list, {});
        const bool conflicts = !moved && moved.error().fault == ListFault::kConflict;
        if (!conflicts || attempt == kChangeAttemptsMax) co_return moved;
    }
    co_return list;
}

Task<Result<ListPtr>> SegmentLists::add(Claim claim, std::vector<tiers::RemoteSegment> segments) {
    DLOG_ASSERT(!segments.empty() && segments.size() <= tiers::kPageEntriesMax, segments.size());
    DLOG_CO_TRY_ASSIGN(const ListPtr known, co_await cached_or_current(claim.key));
    if (segments.size() >= kRecentEntriesMax) {
        // A recovery's large batches would otherwise stay in memory until the list's next change.
        // After a failure, the steps below recognize a repeated request, and need no store.
        if (auto paged = co_await page_recent(claim, known, segments)) co_return paged;
    }
    DLOG_CO_TRY(co_await move_to_page(claim, known));
    const tiers::RemoteSegment last = segments.back();
    const auto added = co_await send({.operation = ListOperation::kAdd,
                                      .key = claim.key,
                                      .claim = claim.id,
                                      .sequence = known->sequence,
                                      .segments = std::move(segments)});
    if (added || added.error().fault != ListFault::kConflict) co_return added;
    // The coordinator cannot recognize a repeated request once its entries are in a page.
    DLOG_CO_TRY_ASSIGN(const ListPtr list, co_await get(claim.key));
    DLOG_CO_TRY_ASSIGN(const bool is_repeated, co_await is_listed(list, last));
    co_return is_repeated ? list : added;
}

Task<Result<ListPtr>> SegmentLists::replace_tail(Claim claim, Offset from,
                                                 std::vector<tiers::RemoteSegment> segments) {
    DLOG_ASSERT(segments.size() <= tiers::kPageEntriesMax, segments.size());
    for (int attempt = 0;; ++attempt) {
        DLOG_CO_TRY_ASSIGN(const ListPtr list, co_await get(claim.key));
        if (list->claim != claim.id) co_return unexpected(list_error(ListFault::kFenced));
        if (segments.empty() && from == list->end) co_return list;
        if (!segments.empty() && segments.back().end <= list->end) {
            DLOG_CO_TRY_ASSIGN(const bool is_repeated, co_await is_listed(list, segments.back()));
            if (is_repeated) co_return list;
        }
        if (attempt == kChangeAttemptsMax) co_return unexpected(list_error(ListFault::kConflict));
        tiers::ListRequest request{.operation = ListOperation::kReplaceTail,
                                   .key = claim.key,
                                   .claim = claim.id,
                                   .sequence = list->sequence,
                                   .from = from,
                                   .segments = segments};
        for (tiers::ListPage page : list->pages) {
            if (from <= std::max(list->start, page.extent.start) || from >= page.extent.end)
                continue;
            DLOG_CO_TRY_ASSIGN(const Entries kept,
                               co_await entries_of(list, page.extent.start, from));
            page.extent = tiers::extent_of(kept);
            request.pages.push_back(page);
        }
        const auto replaced = co_await send(std::move(request));
        if (replaced || replaced.error().fault != ListFault::kConflict) co_return replaced;
    }
}

Task<Result<ListPtr>> SegmentLists::trim(Claim claim, Offset start) {
    DLOG_CO_TRY_ASSIGN(const ListPtr list, co_await send({.operation = ListOperation::kTrim,
                                                          .key = claim.key,
                                                          .claim = claim.id,
                                                          .from = start}));
    if (list->pages.empty() || list->pages.front().extent.start >= list->start) co_return list;
    tiers::ListPage first = list->pages.front();
    const auto kept = co_await entries_of(list, list->start, first.extent.end);
    if (!kept || kept->front().start() == first.extent.start) co_return list;
    first.extent = tiers::extent_of(*kept);
    co_return co_await send({.operation = ListOperation::kTrim,
                             .key = claim.key,
                             .claim = claim.id,
                             .from = start,
                             .pages = {first}});
}

}  // namespace dlog::tiercoordinator
