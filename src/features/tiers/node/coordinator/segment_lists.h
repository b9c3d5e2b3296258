/// Reads and changes remote segment lists from any core of any node.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/lru.h"
#include "node/part.h"
#include "node/tier_settings.h"
#include "objects/store.h"
#include "port/stop_signal.h"
#include "port/task.h"
#include "tiers/list_machine.h"
#include "tiers/manifest.h"

namespace dlog::tiercoordinator {

struct Error {
    tiers::ListFault fault = tiers::ListFault::kUnavailable;
    std::string text;  ///< What failed, with the object's name and the next step.
};
template <class T>
using Result = std::expected<T, Error>;
/// Joins an error's text and hint.
[[nodiscard]] inline std::string text_of(const objects::Error& error) {
    return error.hint.empty() ? error.text : error.text + "; " + error.hint;
}
/// Converts the failure of a call to the store.
template <class T>
[[nodiscard]] Result<T> from_store(objects::Result<T> result) {
    if (!result) return std::unexpected(Error{tiers::ListFault::kStore, text_of(result.error())});
    if constexpr (std::is_void_v<T>) {
        return {};
    } else {
        return *std::move(result);
    }
}
using ListPtr = std::shared_ptr<const tiers::SegmentList>;

/// The remote segments that a call has deleted, and the size of their objects.
struct Deleted {
    std::uint64_t segments = 0;
    std::uint64_t bytes = 0;
    void operator+=(const Deleted& more) {
        segments += more.segments;
        bytes += more.bytes;
    }
};

/// A leader's right to change one list.
struct Claim {
    tiers::PartitionKey key;
    tiers::ClaimId id;
};

/// A visitor's decision about a page or a segment. For a segment, kOpen equals kNext.
enum class Visit : std::uint8_t { kNext, kOpen, kStop };
/// `segment` is null for a page, whose entries are read and visited only after kOpen.
using Visitor =
    std::function<Visit(const tiers::Extent& extent, const tiers::RemoteSegment* segment)>;
/// Must hold for a page if it holds for one of its entries, as `max_timestamp >= t` and
/// `latest_commit > t` do. Null matches all.
using Matcher = std::function<bool(const tiers::Extent&)>;

class Coordinators;

/// One per core, on every node. It also runs the coordinators of the `__tiers` partitions that the
/// core leads. Every returned list is committed. A request to a coordinator is retried for a few
/// seconds, and then fails with kUnavailable; each change may be repeated after that.
class SegmentLists final : public node::Part {
  public:
    explicit SegmentLists(node::Core& core);
    ~SegmentLists() override;

    /// Sets the store, which must stay valid while calls are in progress. Without one, calls that
    /// need a page or a manifest fail with kStore.
    void set_store(objects::Store* store) { store_ = store; }
    /// Makes calls in progress end soon, and later ones fail. For a caller's own shutdown.
    void interrupt() { stopping_.raise(); }

    [[nodiscard]] tiers::Owner owner_of(tiers::PartitionKey key) const;

    /// Returns the current list, with one request to its coordinator. A list that was never claimed
    /// is empty. Use this, not `cached`, to decide on dropping or deleting anything.
    [[nodiscard]] port::Task<Result<ListPtr>> get(tiers::PartitionKey key);
    /// Returns the list that this core saw last, which may be stale, or null. It never waits.
    [[nodiscard]] ListPtr cached(tiers::PartitionKey key);
    /// Makes the next search read the current list. Call it when a listed object is missing.
    void invalidate(tiers::PartitionKey key);

    /// Calls `visitor` in order for the pages and segments that end after `from`. The first page's
    /// extent may include entries below `from`. Opened pages are cached. If one cannot be read, the
    /// call fails after the earlier visits.
    [[nodiscard]] port::Task<Result<void>> visit(ListPtr list, Offset from, Visitor visitor);
    /// Returns the first `limit` segments of `list` that overlap [from, until) and match.
    [[nodiscard]] port::Task<Result<std::vector<tiers::RemoteSegment>>> entries_of(
        ListPtr list, Offset from, Offset until, std::size_t limit = SIZE_MAX,
        Matcher matches = nullptr);
    /// Calls `entries_of` with the cached list, and reads the current one before it reports too few
    /// segments for offsets beyond that list's end.
    [[nodiscard]] port::Task<Result<std::vector<tiers::RemoteSegment>>> search(
        tiers::PartitionKey key, Offset from, Offset until, std::size_t limit,
        Matcher matches = nullptr);
    /// Returns the segment that holds `offset`, or nullopt if the current list has none.
    [[nodiscard]] port::Task<Result<std::optional<tiers::RemoteSegment>>> find(
        tiers::PartitionKey key, Offset offset);

    /// Fences earlier leaders. A repeated call returns the existing claim. It needs no store.
    [[nodiscard]] port::Task<Result<ListPtr>> claim(tiers::PartitionKey key,
                                                    tiers::LeaderTerm leader);
    /// Appends 1 to kPageEntriesMax consecutive segments. The first begins at the list's end; in an
    /// empty list it holds the list's start, so `trim` first. A segment has this claim, or another
    /// owner, in which case its objects are never deleted.
    [[nodiscard]] port::Task<Result<ListPtr>> add(Claim claim,
                                                  std::vector<tiers::RemoteSegment> segments);
    /// Atomically unlists the entries that end after `from`, and appends 0 to kPageEntriesMax
    /// segments as `add` does. `from` is the start of an entry or the list's end; if it is at most
    /// the list's start, all entries are unlisted, and it becomes the start.
    [[nodiscard]] port::Task<Result<ListPtr>> replace_tail(
        Claim claim, Offset from, std::vector<tiers::RemoteSegment> segments);
    /// Moves the list's start to the committed log start offset, also beyond the list's end, and
    /// unlists the entries below. If the page that holds `start` cannot be read, that page's
    /// expired entries stay until a later call.
    [[nodiscard]] port::Task<Result<ListPtr>> trim(Claim claim, Offset start);
    /// Unlists everything, after tiering was turned off and the log start has moved. `collect` does
    /// the rest. Until then `claim` fails with kRetired.
    [[nodiscard]] port::Task<Result<ListPtr>> disable(Claim claim);
    /// Fails with kConflict unless `table` directly follows the list's current table pointer.
    [[nodiscard]] port::Task<Result<ListPtr>> set_table(Claim claim, tiers::TablePointer table);

    /// Moves recent entries to a page if there are many, writes the manifest, and removes older
    /// ones. Call it whenever `needs_manifest()`: unlisted objects are not deleted before.
    [[nodiscard]] port::Task<Result<ListPtr>> publish(Claim claim);
    /// Writes the topic's manifest from this core's metadata, unless the store has it already. The
    /// leader of partition 0 calls it after its claim, and after each change of the topic.
    [[nodiscard]] port::Task<Result<void>> publish_topic(Claim claim);

    /// Deletes the unlisted objects that are due, and all objects of deleted topics and disabled
    /// lists, for the lists that this core coordinates. Call it periodically on every core, one
    /// call at a time. Without work it performs no I/O.
    [[nodiscard]] port::Task<Result<Deleted>> collect();
    /// Deletes the segments and pages of older claims that were never listed and are older than
    /// `tier.orphan.age.ms`. It lists all of the partition's objects, so call it rarely. Returns
    /// the number of deleted objects.
    [[nodiscard]] port::Task<Result<std::uint64_t>> remove_orphans(tiers::PartitionKey key);
    /// Deletes the late uploads and formerly pinned objects of purged lists, and the pins that this
    /// cluster no longer needs. Call it rarely, on one core.
    [[nodiscard]] port::Task<Result<void>> sweep();

    /// Checks that the store belongs to the list. Fails with kConflict if it has a manifest that is
    /// newer or of another history, and with kStore if it has neither the list's manifest nor its
    /// last segment, unless that ends at or before `start`. Returns true if it has the manifest,
    /// which proves that a missing object is damage, and not the sign of a wrong store.
    [[nodiscard]] port::Task<Result<bool>> check_history(ListPtr list, Offset start);

    [[nodiscard]] port::Task<void> stop() override;
    void view_changed(const std::vector<coordination::DeletedTopic>& deleted_topics) override;
    void leadership_changed(TopicId topic) override;
    [[nodiscard]] std::vector<node::Call> calls() override;
    [[nodiscard]] Coordinators& coordinators() { return *coordinators_; }

  private:
    using Entries = std::vector<tiers::RemoteSegment>;
    using EntriesPtr = std::shared_ptr<const Entries>;
    using Versions = std::vector<tiers::ManifestVersion>;

    [[nodiscard]] Result<void> check_store() const;
    [[nodiscard]] const node::TierSettings& settings() const;
    [[nodiscard]] port::Task<Result<ListPtr>> send(tiers::ListRequest request);
    [[nodiscard]] port::Task<Result<ListPtr>> cached_or_current(tiers::PartitionKey key);
    [[nodiscard]] port::Task<Result<EntriesPtr>> load_page(tiers::PartitionKey key,
                                                           tiers::ListPage page);
    /// Writes the entries to new pages, and sends the request with them.
    [[nodiscard]] port::Task<Result<ListPtr>> write_pages(tiers::ListRequest request,
                                                          Entries entries);
    /// Moves the recent entries, followed by `added`, to pages. Fails if `list` has changed.
    [[nodiscard]] port::Task<Result<ListPtr>> page_recent(Claim claim, ListPtr list, Entries added);
    [[nodiscard]] port::Task<Result<ListPtr>> move_to_page(Claim claim, ListPtr list);
    [[nodiscard]] port::Task<Result<bool>> is_listed(ListPtr list, tiers::RemoteSegment segment);
    /// `versions` are the partition's manifests, which were listed after `list` was read.
    [[nodiscard]] port::Task<Result<bool>> check_history(ListPtr list, Offset start,
                                                         Versions versions);
    /// Like `check_history`, but also fails while a copy of the cluster may need the objects.
    [[nodiscard]] port::Task<Result<void>> check_may_delete(ListPtr list);
    /// Writes a manifest, and then removes the `listed` ones that are not newer.
    [[nodiscard]] port::Task<Result<void>> supersede(std::string prefix,
                                                     tiers::ManifestVersion version,
                                                     std::string contents, Versions listed);
    [[nodiscard]] port::Task<Result<ListPtr>> write_manifest(ListPtr list);
    /// Without a `manifest`, it marks the newest one as deleted.
    [[nodiscard]] port::Task<Result<void>> write_topic_manifest(
        TopicId topic, tiers::ClaimId claim, std::optional<tiers::TopicManifest> manifest);
    [[nodiscard]] port::Task<Result<Deleted>> collect_list(tiers::PartitionKey key,
                                                           bool is_deleted);
    [[nodiscard]] port::Task<Result<Deleted>> remove_unlisted(tiers::Owner owner,
                                                              tiers::Unlisted unlisted);
    [[nodiscard]] port::Task<Result<void>> remove(std::vector<std::string> names);
    [[nodiscard]] port::Task<Result<void>> purge(ListPtr list);

    node::Core& core_;
    objects::Store* store_ = nullptr;
    std::unique_ptr<Coordinators> coordinators_;
    Lru<ListPtr> lists_;
    Lru<EntriesPtr> pages_;
    /// `collect` continues after this list, so that one that fails does not starve the others.
    tiers::PartitionKey collected_last_;
    port::StopSignal stopping_;
};

}  // namespace dlog::tiercoordinator
